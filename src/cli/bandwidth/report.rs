//! The figures of a day as text and as JSON.

use super::bursts::BurstFigures;
use super::line::{Lag, LineFigures, Packing, Peak, Traffic, bits_per_second};
use rialto_base::types::Nanos;
use rialto_base::types::text::{counted, grouped, time_of_day};
use rialto_node::say;
use serde_json::{Value, json};

/// All that the command prints.
pub struct Report {
    pub day: String,
    pub is_running: bool,
    pub midnight: Nanos,
    /// Number of the last command that has an event.
    pub commands: u64,
    pub packing: Packing,
    pub line: LineFigures,
    pub bursts: BurstFigures,
    pub lag: Option<Lag>,
}

/// A figure with its name in the text and its key in JSON.
struct Row<T> {
    name: &'static str,
    key: &'static str,
    figure: T,
}

fn row<T>(name: &'static str, key: &'static str, figure: T) -> Row<T> {
    Row { name, key, figure }
}

impl Report {
    pub fn print_text(&self) {
        let total = self.line.total;
        let so_far = if self.is_running { " so far" } else { "" };
        say!("{}{so_far}: one line of the feed, in bytes on the wire", self.day);
        say!(
            "a packet has at most {} bytes of payload, and the messages of one {}",
            grouped(self.packing.packet_bytes as u64),
            if self.packing.per_command { "command" } else { "time stamp" }
        );
        if total.messages == 0 {
            return say!("the event log has no message yet");
        }
        say!("");
        say!("  commands {:>18}", grouped(self.commands));
        say!("  messages {:>18}", grouped(total.messages));
        say!("  packets  {:>18}", grouped(total.packets));
        say!("  bytes    {:>18}", grouped(total.bytes));
        if let Some(average) = self.average() {
            let (from, to) = (self.time(total.first), self.time(total.last));
            say!("  average  {:>18}  from {from} to {to}", rate_text(average));
        }
        self.print_peaks();
        self.print_bursts();
        let buffer = self.line.hundred_ms.in_buffer;
        say!("");
        say!(
            "a subscriber that pauses for 100 ms at {} misses nothing with a receive buffer of",
            self.time(buffer.first)
        );
        say!(
            "{} bytes on each line, for {}: SO_RCVBUF and net.core.rmem_max of at least {}",
            grouped(buffer.buffer_bytes),
            counted(buffer.packets, "packet"),
            self.so_rcvbuf()
        );
        if let Some(lag) = self.lag {
            say!("");
            say!(
                "on a link of {} the longest lag is {}, for a message of {}",
                rate_text(lag.bits_per_second),
                duration_text(lag.longest_ns),
                self.time(lag.time)
            );
        }
    }

    fn print_peaks(&self) {
        let print = |[name, from, packets, bytes, rate]: [&str; 5]| {
            say!("{name:<21} {from:<18} {packets:>11} {bytes:>14} {rate:>14}");
        };
        say!("");
        print(["busiest", "from", "packets", "bytes", "rate"]);
        for Row { name, figure: Peak { window_ns, on_wire, .. }, .. } in self.peaks() {
            print([
                &format!("  {name}"),
                &self.time(on_wire.first),
                &grouped(on_wire.packets),
                &grouped(on_wire.bytes),
                &rate_text(bits_per_second(on_wire.bytes, window_ns).unwrap_or(0)),
            ]);
        }
    }

    fn print_bursts(&self) {
        let print = |[name, from, packets, bytes, messages, takes]: [&str; 6]| {
            say!("{name:<21} {from:<18} {packets:>11} {bytes:>14} {messages:>14} {takes:>14}");
        };
        say!("");
        print(["burst", "from", "packets", "bytes", "messages", "made in"]);
        for Row { name, figure, .. } in self.bursts() {
            if figure.messages == 0 {
                say!("  {name:<19} none");
                continue;
            }
            print([
                &format!("  {name}"),
                &self.time(figure.first),
                &grouped(figure.packets),
                &grouped(figure.bytes),
                &grouped(figure.messages),
                &duration_text(figure.duration_ns()),
            ]);
        }
    }

    pub fn print_json(&self) {
        let buffer = self.line.hundred_ms.in_buffer;
        let peaks = self.peaks().map(|row| (row.key, self.peak_json(row.figure)));
        let bursts = self.bursts().map(|row| (row.key, self.traffic_json(row.figure)));
        let lag = self.lag.map(|lag| {
            json!({
                "bits_per_second": lag.bits_per_second,
                "longest_ns": lag.longest_ns,
                "time": self.time(lag.time),
            })
        });
        let all = json!({
            "day": self.day,
            "running": self.is_running,
            "packet_bytes": self.packing.packet_bytes,
            "packet_per_command": self.packing.per_command,
            "commands": self.commands,
            "total": self.traffic_json(self.line.total),
            "average_bits_per_second": self.average(),
            "busiest": Value::from_iter(peaks),
            "bursts": Value::from_iter(bursts),
            "buffer": {
                "time": self.time(buffer.first),
                "packets": buffer.packets,
                "bytes": buffer.buffer_bytes,
                "so_rcvbuf": self.so_rcvbuf(),
            },
            "lag": lag,
        });
        say!("{all:#}");
    }

    fn peak_json(&self, Peak { window_ns, on_wire, .. }: Peak) -> Value {
        json!({
            "time": self.time(on_wire.first),
            "packets": on_wire.packets,
            "bytes": on_wire.bytes,
            "bits_per_second": bits_per_second(on_wire.bytes, window_ns),
        })
    }

    /// `null` without a message.
    fn traffic_json(&self, traffic: Traffic) -> Value {
        if traffic.messages == 0 {
            return Value::Null;
        }
        json!({
            "time": self.time(traffic.first),
            "duration_ns": traffic.duration_ns(),
            "messages": traffic.messages,
            "packets": traffic.packets,
            "bytes": traffic.bytes,
        })
    }

    fn peaks(&self) -> [Row<Peak>; 3] {
        [
            row("millisecond", "millisecond", self.line.millisecond),
            row("100 ms", "100_ms", self.line.hundred_ms),
            row("second", "second", self.line.second),
        ]
    }

    fn bursts(&self) -> [Row<Traffic>; 6] {
        let bursts = &self.bursts;
        [
            row("the day's beginning", "beginning", bursts.beginning),
            row("opening auctions", "opening_auctions", bursts.opening_auctions),
            row("closing auctions", "closing_auctions", bursts.closing_auctions),
            row("the day's end", "end", bursts.end),
            row("largest mass cancel", "largest_mass_cancel", bursts.largest_mass_cancel),
            row("largest command", "largest_command", bursts.largest_command),
        ]
    }

    /// Bits per second from the first message to the last.
    fn average(&self) -> Option<u64> {
        bits_per_second(self.line.total.bytes, self.line.total.duration_ns())
    }

    /// Linux grants twice what a program asks for. Source: socket(7), SO_RCVBUF.
    fn so_rcvbuf(&self) -> u64 {
        self.line.hundred_ms.in_buffer.buffer_bytes.div_ceil(2)
    }

    fn time(&self, time: Nanos) -> String {
        time_of_day(time.since(self.midnight))
    }
}

fn rate_text(bits_per_second: u64) -> String {
    let bits = bits_per_second as f64;
    match bits_per_second {
        0..1_000 => format!("{bits_per_second} bit/s"),
        1_000..1_000_000 => format!("{:.1} kbit/s", bits / 1e3),
        1_000_000..1_000_000_000 => format!("{:.1} Mbit/s", bits / 1e6),
        _ => format!("{:.1} Gbit/s", bits / 1e9),
    }
}

fn duration_text(ns: u64) -> String {
    match ns {
        0..1_000_000_000 => format!("{:.3} ms", ns as f64 / 1e6),
        _ => format!("{:.3} s", ns as f64 / 1e9),
    }
}
