//! What holds for all pages: their links lead somewhere, their commands exist, and README stays short.

use std::collections::BTreeSet;
use std::fs::read_to_string;
use std::path::{Path, PathBuf};
use std::process::Command;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// All Markdown files below `dir`.
fn pages(dir: &Path) -> Vec<PathBuf> {
    let paths = dir.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let below = |path: PathBuf| match path.file_name().unwrap().to_str().unwrap() {
        name if name.starts_with('.') || ["target", "node_modules"].contains(&name) => vec![],
        _ if path.is_dir() => pages(&path),
        name if name.ends_with(".md") => vec![path],
        _ => vec![],
    };
    paths.flat_map(below).collect()
}

/// A page without its fenced blocks.
fn prose(page: &Path) -> String {
    read_to_string(page).unwrap().split("```").step_by(2).collect()
}

/// The anchor of each heading, as GitHub makes it.
fn anchors(page: &Path) -> Vec<String> {
    let anchor = |line: &str| {
        let heading = line.strip_prefix('#')?.trim_start_matches('#').trim().to_lowercase();
        Some(
            heading
                .replace(' ', "-")
                .replace(|c: char| !c.is_alphanumeric() && !"-_".contains(c), ""),
        )
    };
    prose(page).lines().filter_map(anchor).collect()
}

#[test]
fn links_lead_to_a_file_and_its_heading() {
    let (mut broken, mut count) = (Vec::new(), 0);
    for page in pages(Path::new(ROOT)) {
        let text = prose(&page);
        let links = text.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
        // Rustdoc resolves the paths of items.
        for link in links.filter(|link| !link.contains(':')) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            if !target.exists() || !anchor.is_empty() && !anchors(&target).contains(&anchor.into())
            {
                broken.push(format!("{}: {link}", page.display()));
            }
            count += 1;
        }
    }
    assert!(broken.is_empty() && count > 100, "of {count} links: {broken:#?}");
}

/// Each `rialto ...` of the manual, in a block or in a sentence, names only options that its help has.
#[test]
fn commands_have_the_options_that_the_pages_give() {
    let mut commands = BTreeSet::new();
    for page in pages(&Path::new(ROOT).join("docs")) {
        let text = read_to_string(&page).unwrap();
        let starts = text.split('`').skip(1).step_by(2).flat_map(str::lines);
        for line in starts.filter_map(|line| line.trim_start_matches("$ ").strip_prefix("rialto "))
        {
            let words =
                line.split_whitespace().take_while(|word| !["|", "#", "&&", "--"].contains(word));
            commands.insert(Vec::from_iter(words.map(str::to_string)));
        }
    }
    // An option that the help hides, and the first line of a file.
    commands.retain(|words| !["run --probe-sandbox", "seal 1"].contains(&words.join(" ").as_str()));
    let help = |verbs: &[String]| {
        let output =
            Command::new(env!("CARGO_BIN_EXE_rialto")).arg("help").args(verbs).output().unwrap();
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    };
    let mut wrong = Vec::new();
    // `serve` passes its options to another program.
    for words in commands
        .iter()
        .filter(|words| words.first().is_some_and(|verb| verb != "serve" && !verb.starts_with('-')))
    {
        let helps = String::from_iter((1..=words.len()).map_while(|count| help(&words[..count])));
        let mut options = words.iter().filter(|word| word.starts_with("--"));
        if helps.is_empty()
            || options.any(|option| !helps.contains(option.split('=').next().unwrap()))
        {
            wrong.push(words.join(" "));
        }
    }
    assert!(wrong.is_empty() && commands.len() > 100, "of {} commands: {wrong:#?}", commands.len());
}

#[test]
fn the_readme_stays_short() {
    let bytes = read_to_string(Path::new(ROOT).join("README.md")).unwrap().len();
    assert!(bytes <= 8_000, "README.md has {bytes} bytes");
}
