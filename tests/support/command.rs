//! Runs the binary, and provides files for it.

use crate::repository::{PROGRAM_FOLDERS, root, write_file};
use serde_json::Value;
use std::env;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The output and the exit code of a command.
#[derive(Debug)]
pub struct Output {
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Output {
    /// Parses standard output as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {self:#?}"))
    }
}

/// Returns the path of the binary, which Cargo builds only for the tests of the root package.
pub fn executable() -> PathBuf {
    if let Some(path) = env::var_os("CARGO_BIN_EXE_watershed") {
        return path.into();
    }
    // Older versions of Cargo set that variable only at compile time. A test is in
    // `target/PROFILE/deps`, and the binary is one level above.
    let test = env::current_exe().expect("the path of this test");
    let profile = test.ancestors().nth(2).expect("a test in the target directory");
    profile.join(format!("watershed{}", env::consts::EXE_SUFFIX))
}

/// Returns a command for the binary, in an environment without color.
pub fn binary() -> Command {
    let mut command = Command::new(executable());
    command
        .current_dir(root())
        .env_remove("CLICOLOR_FORCE")
        .env_remove("WATERSHED_LOG")
        .env("NO_COLOR", "1");
    command
}

/// Runs the binary with these arguments.
pub fn watershed(arguments: &[&str]) -> Output {
    with_input(arguments, "")
}

/// Runs the binary with these arguments and `--format json`, and returns its answer.
pub fn json_answer(arguments: &[&str]) -> Value {
    watershed(&[arguments, &["--format", "json"]].concat()).json()
}

/// Decodes output, and drops the progress lines, whose number depends on the speed of the machine.
fn without_progress(output: Vec<u8>) -> String {
    let text = String::from_utf8(output).expect("commands print UTF-8");
    text.split_inclusive('\n').filter(|line| !line.starts_with("watershed: working on ")).collect()
}

/// Runs the binary with a text on standard input.
pub fn with_input(arguments: &[&str], input: &str) -> Output {
    let mut child = binary()
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    // A process may end before it has read its input. Then writing fails, which is not an error.
    let _ = child.stdin.take().expect("a pipe").write_all(input.as_bytes());
    let output = child.wait_with_output().expect("the binary ends");
    Output {
        code: output.status.code(),
        stdout: String::from_utf8(output.stdout).expect("UTF-8"),
        stderr: without_progress(output.stderr),
    }
}

/// Waits until a condition is true. Returns false if it stays false for minutes, so that no test
/// hangs.
pub fn eventually(mut condition: impl FnMut() -> bool) -> bool {
    for _ in 0..30_000 {
        if condition() {
            return true;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    false
}

/// Sends a signal such as `-INT` to a process, once it handles signals and has used this much
/// processor time. So the work that the process has done by then does not depend on how busy the
/// machine is.
pub fn signal_after(child: &Child, signal: &str, work: Duration) {
    let read = |name: &str| {
        std::fs::read_to_string(format!("/proc/{}/{name}", child.id())).unwrap_or_default()
    };
    let is_ready = || {
        // After the name come the state, ten other fields, and the user and system time in
        // hundredths of a second.
        let stat = read("stat");
        let fields: Vec<&str> =
            stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
        let used: u64 =
            fields.iter().skip(11).take(2).filter_map(|ticks| ticks.parse::<u64>().ok()).sum();
        // Bit 14 of this mask is SIGTERM. Watershed registers its handler after the one for SIGINT.
        let status = read("status");
        let caught = status
            .lines()
            .find_map(|line| u64::from_str_radix(line.strip_prefix("SigCgt:")?.trim(), 16).ok());
        let has_ended = fields.first() == Some(&"Z");
        has_ended
            || caught.is_some_and(|mask| mask & (1 << 14) != 0)
                && Duration::from_millis(10 * used) >= work
    };
    if cfg!(target_os = "linux") {
        assert!(eventually(is_ready), "the process does not start its work");
    } else {
        std::thread::sleep(Duration::from_secs(2) + 4 * work);
    }
    let sent = Command::new("kill").args([signal, &child.id().to_string()]).status();
    assert!(sent.is_ok_and(|status| status.success()));
}

/// Returns the path of a program of the corpus.
pub fn corpus(name: &str) -> String {
    format!("tests/corpus/{name}")
}

/// Writes a file into a directory of a test, and returns its path.
pub fn file(directory: &Path, name: &str, text: &str) -> PathBuf {
    let path = directory.join(name);
    write_file(&path, text);
    path
}

/// Like [`file()`], but returns the path as an argument for a command.
pub fn file_argument(directory: &Path, name: &str, text: &str) -> String {
    file(directory, name, text).display().to_string()
}

/// Returns the path of a file in a directory as an argument for a command, without creating it.
pub fn path_argument(directory: &Path, name: &str) -> String {
    directory.join(name).display().to_string()
}

/// Creates a directory that is deleted when the value is dropped.
pub fn directory() -> tempfile::TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

/// Creates a temporary directory with links to the repository's folders of programs, so that a
/// command can name them as it would in a checkout.
pub fn directory_with_programs() -> tempfile::TempDir {
    #[cfg(unix)]
    use std::os::unix::fs::symlink;
    #[cfg(windows)]
    use std::os::windows::fs::symlink_dir as symlink;

    let directory = directory();
    for folder in PROGRAM_FOLDERS {
        symlink(root().join(folder), directory.path().join(folder)).expect("a link");
    }
    directory
}

/// Returns the strings of a JSON array.
pub fn strings(value: &Value) -> Vec<&str> {
    value.as_array().expect("a list").iter().map(|item| item.as_str().expect("a string")).collect()
}

/// Runs a command in a shell. Returns its output on both streams, and its exit code. `before` is
/// the value of `$?` for the command.
pub fn shell(command: &str, before: i32, directory: &Path) -> (String, i32) {
    run_shell(Command::new("sh"), command, before, directory)
}

/// Like [`shell`], but a pipeline fails if any of its commands does, so that a filter cannot hide
/// an exit code.
pub fn shell_with_pipefail(command: &str, directory: &Path) -> (String, i32) {
    let mut bash = Command::new("bash");
    bash.args(["-o", "pipefail", "-O", "xpg_echo"]);
    run_shell(bash, command, 0, directory)
}

fn run_shell(mut shell: Command, command: &str, before: i32, directory: &Path) -> (String, i32) {
    let binary = executable();
    let mut path =
        binary.parent().expect("the binary is in a directory").as_os_str().to_os_string();
    path.push(":");
    path.push(env::var_os("PATH").unwrap_or_default());
    let output = shell
        .args(["-c", &format!("exec 2>&1; (exit {before}); {command}")])
        .current_dir(directory)
        .env("PATH", path)
        .env_remove("WATERSHED_LOG")
        .env("NO_COLOR", "1")
        .output()
        .expect("sh runs");
    let text = without_progress(output.stdout);
    (text, output.status.code().expect("no signal ends a command"))
}
