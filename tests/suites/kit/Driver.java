import java.io.*;

/** The client in Java that test_kit.py commands. */
public class Driver {
    static Rialto rialto;

    static boolean await(int urn, String letters) {
        var event = rialto.event;
        while (!rialto.poll(1000) || event.kind != Rialto.REPORT || event.urn != urn || letters.indexOf(event.letter) < 0) {}
        return event.letter == letters.charAt(0);
    }

    static void obey(String[] words) {
        java.util.function.IntUnaryOperator at = index -> Integer.parseInt(words[index]);
        switch (words[0]) {
            case "order" -> {
                var order = new Rialto.Order(words[2].charAt(0), words[1], at.applyAsInt(3), at.applyAsInt(4));
                order.lifetime = at.applyAsInt(5);
                order.until = at.applyAsInt(6);
                order.peak = at.applyAsInt(7);
                order.stop = at.applyAsInt(8);
                order.flags = at.applyAsInt(9);
                order.selfMatch = (byte) at.applyAsInt(10);
                order.selfMatchGroup = order.selfMatch == 0 ? null : "KT";
                int urn = rialto.enter(order);
                System.out.print(await(urn, "AJ") ? urn : 0);
            }
            case "replace" -> await(rialto.replace(at.applyAsInt(1), at.applyAsInt(2), at.applyAsInt(3)), "U");
            case "cancel" -> {
                rialto.cancel(at.applyAsInt(1));
                await(at.applyAsInt(1), "C");
            }
            case "chase" -> {
                await(rialto.enter(new Rialto.Order('B', words[1], 100, 10_0000)), "E");
                await(rialto.replace(rialto.event.urn, rialto.event.open, 10_0100), "U");
            }
            case "symbols" -> {
                try {
                    for (var it : rialto.symbols()) if (it.symbol().equals(words[1])) System.out.print(it.lot() + " " + it.state());
                } catch (Rialto.Failure failure) {
                    if (failure.code != Rialto.NOT_READY) throw failure;
                }
            }
            case "allowance" -> {
                var it = rialto.allowance();
                System.out.printf("%d %d %d %d %d", it.orders(), it.rate(), it.burst(), it.waitMaxMs(), it.isLimited() ? 1 : 0);
            }
            case "query" -> {
                rialto.queryBalance(null, words[1]);
                rialto.querySymbol(words[1], 0);
                await(0, "F");
                var has = rialto.eventBalance();
                await(0, "Y");
                var info = rialto.eventSymbolInfo();
                System.out.printf("%s %d %d %d %d ", has.account(), has.cash(), has.cashHeld(), has.shares(), has.sharesHeld());
                System.out.printf("%d %d %d %d %d %d", info.lot(), info.price(), info.tick(), info.tickFrom(), info.priceMin(), info.priceMax());
            }
            case "opening" -> {
                rialto.setOpening(words[1], at.applyAsInt(2));
                var it = rialto.position(words[1]);
                if (!it.isOpeningSet() || it.opening() != at.applyAsInt(2)) throw new AssertionError(it);
            }
            default -> {
                System.out.print(rialto.shares(words[1]));
                for (var it : rialto.orders()) System.out.print(" " + it.side() + ":" + it.open() + ":" + it.price() + "#" + it.urn());
                try {
                    for (char side : "BS".toCharArray())
                        for (var it : rialto.book(words[1], side, 99)) System.out.print(" book" + side + ":" + it.shares() + ":" + it.price());
                } catch (Rialto.Failure failure) {
                    if (failure.code != Rialto.NOT_READY) throw failure;
                }
            }
        }
    }

    public static void main(String[] arguments) throws IOException {
        var config = new Rialto.Config();
        config.gateways = arguments[0];
        config.user = arguments[1];
        config.key = arguments[2];
        config.feedA = arguments[3];
        config.feedB = arguments[4];
        config.repair = arguments[5];
        config.flags = Rialto.KEEP_ON_DISCONNECT | Rialto.KEEP_UNSETTLED;
        rialto = new Rialto(config);
        while (!rialto.poll(1000) || rialto.event.kind != Rialto.READY) {}
        var lines = new BufferedReader(new InputStreamReader(System.in));
        for (System.out.println("ready"); ; System.out.println()) {
            while (!lines.ready()) rialto.poll(20_000);
            obey(lines.readLine().split(" "));
        }
    }
}
