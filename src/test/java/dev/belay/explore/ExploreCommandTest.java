package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Tests the command line of the model checker. Disabling a safety rule must break an invariant. */
class ExploreCommandTest {
    private record Result(int status, String out) {}

    private static Result run(String... args) {
        var out = new StringWriter();
        var command = ExploreCommand.commandLine().setOut(new PrintWriter(out));
        return new Result(command.execute(args), out.toString());
    }

    @Test
    void printsReplayableTraceWhenRuleIsDisabled() {
        var result =
                run(
                        "--off wait_for_the_lease --depth 0 --servers 2 --vms 1 --seed 9 --runs 1"
                                .split(" "));
        assertThat(result.status()).isEqualTo(1);
        assertThat(result.out())
                .contains("off: WAIT_FOR_THE_LEASE (safety rule 13)", "seed 9", "BROKEN after");

        var replayLines = result.out().lines().filter(line -> line.contains("--replay")).toList();
        assertThat(replayLines).hasSize(1);
        var replay = run("--replay", replayLines.getFirst().split("'")[1]);
        assertThat(replay.status()).isEqualTo(1);
        assertThat(replay.out()).contains("BROKEN: ");
    }

    @Test
    void reportsSuccessWithAllRulesEnabled() {
        var result =
                run("--depth 2 --faults 1 --steps 3000 --servers 3 --vms 2 --seed 7".split(" "));
        assertThat(result.status()).isZero();
        assertThat(result.out())
                .contains(
                        "exhaustive search with 2 servers",
                        "3 servers and 2 VMs at level RESTART from seed 7",
                        "all invariants held");
    }

    @Test
    void rejectsTooManyServers() {
        var err = new StringWriter();
        var status =
                ExploreCommand.commandLine().setErr(new PrintWriter(err)).execute("--servers", "9");
        assertThat(status).isEqualTo(CommandLine.ExitCode.USAGE);
        assertThat(err.toString()).contains("2 to 8 servers", "not 9");
    }
}
