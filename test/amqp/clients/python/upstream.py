"""Runs the integration tests of amqp091-go. The argument is the file of expected failures."""

import os
import re
import subprocess
from pathlib import Path

from suite import ARGUMENT, TIMEOUT, expect, report, step, url

# recovery_test.go is left out: it closes connections through the management API, at a fixed port.
FILES = "connection_test.go", "integration_test.go"


def test_names() -> list[str]:
    command = ["go", "list", "-m", "-f", "{{.Dir}}", "github.com/rabbitmq/amqp091-go"]
    folder = Path(subprocess.check_output(command, cwd=Path(__file__).parent.parent / "go", text=True).strip())
    source = "".join((folder / file).read_text() for file in FILES)
    return re.findall(r"^func (Test\w+)\(\w+ \*testing\.T\)", source, re.MULTILINE)


def logged_too_late(name: str, output: str) -> bool:
    """One test logs its expected 404 in a goroutine that it does not wait for. Go panics if that comes last."""
    only_expected = set(re.findall(r"Exception \((\d+)\)", output)) <= {"404"} and "--- FAIL" not in output
    return name == "TestChannelExceptionWithCloseIssue43" and only_expected and " has completed" in output


def run(name: str) -> subprocess.CompletedProcess[str]:
    """Gives a test its own process, so that a panic ends no other test."""
    binary = Path(os.environ["CLIENTS_BUILD"]) / "upstream.test"
    command = [str(binary), "-test.v", f"-test.run=^{name}$", f"-test.timeout={TIMEOUT}s"]
    for _ in range(5):
        result = subprocess.run(command, env={"AMQP_URL": url(0)}, capture_output=True, text=True)
        if not logged_too_late(name, result.stdout + result.stderr):
            break
    return result


lines = Path(ARGUMENT).read_text().splitlines()
reasons = dict(line.split(maxsplit=1) for line in lines if line and not line.startswith("#"))
passed, failed, skipped = set(), set(), set()
for name in test_names():
    result = run(name)
    if result.returncode == 0:
        (passed if f"--- PASS: {name} " in result.stdout else skipped).add(name)
        continue
    failed.add(name)
    if name not in reasons:
        report(f"FAIL upstream: {name}: {' '.join((result.stdout + result.stderr).split())[:600]}")

with step(f"upstream: {len(passed)} tests of amqp091-go pass, {len(failed)} fail, {len(skipped)} skipped"):
    assert not failed - reasons.keys(), f"failed, but not listed: {sorted(failed - reasons.keys())}"
    assert not reasons.keys() - failed, f"listed, but did not fail: {sorted(reasons.keys() - failed)}"
    expect(skipped, {"TestConnection_Close_WhenMemoryAlarmIsActive"})  # it needs rabbitmqctl
