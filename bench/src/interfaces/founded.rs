//! A venue from `rialto init`, with random tables, on a loopback address of its own.
//!
//! Its durability is `memory`, and its rate limits are lifted: neither may hide what is measured.

use super::samples::Cost;
use super::{Result, Stage, timing};
use crate::host::own_memory;
use crate::launch::{check_interrupt, die_with_parent};
use rialto_client::Sheet;
use rialto_client::blocking::{Broker, Options};
use rialto_client::broker::BrokerConfig;
use rialto_load::launch::Process;
use std::fmt::Write;
use std::fs::File;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;
use toml::Table;

pub const FIRMS: u64 = 20;
/// The first firm's login over SoupBinTCP, which `rialto init` does not make.
pub const SOUP_USER: &str = "F000OU";
pub const SOUP_PORT: u16 = 9011;
pub const PUBLIC_PORT: u16 = 8080;
/// The first firm's first account.
pub const FIRST_ACCOUNT: u64 = 10_000_000;
const TABLES: [&str; 3] = ["symbols", "accounts", "holdings"];

pub fn symbol(number: u64) -> String {
    format!("S{number:04}")
}

/// Dropping it removes its files.
pub struct Founded {
    pub dir: PathBuf,
    /// What `rialto init` took.
    pub init: Cost,
    ip: Ipv4Addr,
    rialto: PathBuf,
    serve: PathBuf,
    top: TempDir,
    hot: TempDir,
}

impl Founded {
    /// Each symbol's reference price is 100.00. A firm's first account holds every symbol, and each other account one.
    pub fn new(stage: &mut Stage, symbols: u64, accounts: u64) -> Result<Founded> {
        crate::launch::watch_interrupt();
        let (top, hot) = (TempDir::new()?, TempDir::new_in("/dev/shm")?);
        let [_, a, b, c] = std::process::id().to_be_bytes();
        let (dir, ip) = (top.path().join("venue"), Ipv4Addr::new(127, 128 | a, b, c.clamp(1, 254)));
        let mut init = Command::new(&stage.rialto);
        init.arg("init").arg(&dir).args(["--nodes", &ip.to_string()]);
        for (name, text) in TABLES.into_iter().zip(tables(stage, symbols, accounts)?) {
            let path = top.path().join(name).with_extension("csv");
            std::fs::write(&path, text)?;
            init.arg(format!("--{name}")).arg(path);
        }
        let (rialto, serve) = (stage.rialto.clone(), stage.serve.clone());
        let venue = Founded { dir, init: timing::command(&mut init)?, ip, rialto, serve, top, hot };
        let (hot, soup) =
            (venue.hot.path().display().to_string(), venue.address(SOUP_PORT).to_string());
        venue
            .edit("venue", |venue| venue.extend(toml::toml! { durability = "memory" hot = hot }))?;
        venue.edit("serve", |serve| {
            serve.extend(toml::toml! { requests_per_second = 100_000 ouch = soup })
        })?;
        let path = venue.dir.join("secrets.toml");
        let secrets = format!(
            "{}\n[[session]]\nuser = {SOUP_USER:?}\nfirm = \"F000\"\naccount = \"{FIRST_ACCOUNT}\"\nallow = [\"127.0.0.0/8\"]\nservices = true\n\
             [[serve.login]]\nuser = {SOUP_USER:?}\nprotocol = \"ouch\"\nallow = [\"127.0.0.0/8\"]\npassword = \"\"\n",
            std::fs::read_to_string(&path)?
        );
        std::fs::write(
            path,
            secrets.replace("[[session]]\n", "[[session]]\nrate = 1000000\nburst = 100000\n"),
        )?;
        Ok(venue)
    }

    /// Changes one table of `rialto.toml`.
    pub fn edit(&self, table: &str, change: impl FnOnce(&mut Table)) -> Result<()> {
        let path = self.dir.join("rialto.toml");
        let mut all: Table = std::fs::read_to_string(&path)?.parse()?;
        change(
            all.get_mut(table)
                .and_then(|it| it.as_table_mut())
                .ok_or("init wrote no such table")?,
        );
        Ok(std::fs::write(path, all.to_string())?)
    }

    pub fn address(&self, port: u16) -> SocketAddr {
        (self.ip, port).into()
    }

    /// Its file, from [`Founded::dir`] on.
    pub fn sheet_name(firm: u64) -> String {
        format!("members/F{firm:03}.toml")
    }

    pub fn sheet(&self, firm: u64) -> Result<Sheet> {
        Ok(Sheet::read(self.dir.join(Founded::sheet_name(firm)))?)
    }

    /// Logs in as a firm's user, and reads its day. Its orders outlive the login.
    pub fn broker(&self, firm: u64) -> Result<Broker> {
        let config = BrokerConfig { cancel_on_disconnect: false, ..self.sheet(firm)?.session()? };
        Ok(Broker::connect_with(config, Options::default())?)
    }

    /// Runs `rialto` in the venue's directory. `words` are divided by blanks.
    pub fn timed(&self, words: &str) -> Result<Cost> {
        timing::command(Command::new(&self.rialto).args(words.split(' ')).current_dir(&self.dir))
    }

    /// The floor of a command: a process that does nothing, ns.
    pub fn idle_command(&self) -> Result<f64> {
        Ok(timing::thrice(|| self.timed("--version"))?.ns)
    }

    /// The floor of who needs the tables: to read them, and keep each cell as a text, ns.
    pub fn table_reading(&self) -> Result<f64> {
        timing::once(|| {
            for name in TABLES {
                let text =
                    std::fs::read_to_string(self.top.path().join(name).with_extension("csv"))?;
                std::hint::black_box(Vec::from_iter(text.split([',', '\n']).map(String::from)));
            }
            Ok(())
        })
    }

    /// Starts the exchange. Returns it when it is ready, with what that took.
    pub fn run(&self) -> Result<(Process, Cost)> {
        let (run, ns) = self.start("the exchange", &self.rialto, &["run"])?;
        let memory = own_memory(rialto_load::launch::fresh_status(&run.status_file())?.pid);
        Ok((run, Cost { ns, memory }))
    }

    /// Starts all services. Returns when they listen, with the time until then, ns.
    pub fn serve(&self) -> Result<(Process, f64)> {
        self.start("rialto-serve", &self.serve, &[])
    }

    fn start(&self, name: &'static str, program: &Path, words: &[&str]) -> Result<(Process, f64)> {
        let (log, mut command) = (self.dir.join(name).with_extension("log"), Command::new(program));
        die_with_parent(command.args(words).current_dir(&self.dir).stderr(File::create(&log)?));
        let mut started = None;
        let ns = timing::once(|| {
            let ready = started.insert(Process::spawn(name, command)?).wait_ready(check_interrupt);
            Ok(ready.inspect_err(|_| {
                eprint!("{}", std::fs::read_to_string(&log).unwrap_or_default())
            })?)
        })?;
        Ok((started.ok_or("it has not started")?, ns))
    }
}

/// The texts of [`TABLES`].
fn tables(stage: &mut Stage, symbols: u64, accounts: u64) -> Result<[String; 3]> {
    let mut texts = ["symbol,name,reference\n", "account,firm,cash\n", "account,symbol,shares\n"]
        .map(String::from);
    let [of_symbols, of_accounts, holdings] = &mut texts;
    for number in 0..symbols {
        writeln!(of_symbols, "{},Company {},100.00", symbol(number), stage.draw(1 << 40))?;
    }
    for number in 0..accounts {
        let (account, cash) = (FIRST_ACCOUNT + number, 1_000_000_000 + stage.draw(1_000_000));
        writeln!(of_accounts, "{account},F{:03},{cash}.00", number % FIRMS)?;
        let one = stage.draw(symbols);
        for held in if number < FIRMS { 0..symbols } else { one..one + 1 } {
            writeln!(holdings, "{account},{},{}", symbol(held), 1_000_000 + stage.draw(1_000_000))?;
        }
    }
    Ok(texts)
}
