// A first order in Java, and the book after it. docs/connect.md shows it.

public class FirstOrder {
    public static void main(String[] arguments) {
        var config = new Rialto.Config();
        config.gateways = "127.0.0.1:9001";
        config.user = "ALFA01";
        config.key = "01".repeat(32);
        config.feedA = "239.192.0.1:9101";
        config.feedB = "239.192.0.2:9102";
        config.repair = "127.0.0.1:9103";
        try (var rialto = new Rialto(config)) {
            int urn = 0;
            // Until nothing has happened for 2 s.
            while (rialto.poll(2_000_000)) {
                var event = rialto.event;
                if (event.kind == Rialto.READY && urn == 0) urn = rialto.enter(new Rialto.Order('B', "ALPH", 10, 10_0500));
                if (event.kind == Rialto.REPORT && urn != 0 && event.urn == urn) System.out.println(rialto.eventText());
            }
            System.out.println("position " + rialto.shares("ALPH") + ", offers " + rialto.book("ALPH", 'S', 5));
        }
    }
}
