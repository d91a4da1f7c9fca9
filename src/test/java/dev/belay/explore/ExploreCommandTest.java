package dev.belay.explore;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** What a person sees of the search. */
class ExploreCommandTest {
    private record Ended(int status, String out) {}

    private static Ended run(String... words) {
        var out = new StringWriter();
        var command = ExploreCommand.commandLine().setOut(new PrintWriter(out));
        return new Ended(command.execute(words), out.toString());
    }

    @Test
    void withoutARuleItPrintsATraceThatBreaksTheSameLawAgain() {
        var found =
                run(
                        "--off wait_for_the_lease --depth 0 --servers 2 --vms 1 --seed 9 --runs 1"
                                .split(" "));
        assertThat(found.status()).isEqualTo(1);
        assertThat(found.out())
                .contains("off: WAIT_FOR_THE_LEASE (safety.md 13)", "seed 9", "BROKEN after");

        var trace = found.out().lines().filter(line -> line.contains("--replay")).toList();
        assertThat(trace).hasSize(1);
        var again = run("--replay", trace.getFirst().split("'")[1]);
        assertThat(again.status()).isEqualTo(1);
        assertThat(again.out()).contains("BROKEN: ");
    }

    @Test
    void withAllRulesEveryLawHolds() {
        var held = run("--depth 2 --faults 1 --steps 3000 --servers 3 --vms 2 --seed 7".split(" "));
        assertThat(held.status()).isZero();
        assertThat(held.out())
                .contains(
                        "exhaustive search with 2 servers",
                        "3 servers and 2 VMs at level RESTART from seed 7",
                        "all invariants held");
    }

    @Test
    void whatItCannotDoItSays() {
        var err = new StringWriter();
        var status =
                ExploreCommand.commandLine().setErr(new PrintWriter(err)).execute("--servers", "9");
        assertThat(status).isEqualTo(CommandLine.ExitCode.USAGE);
        assertThat(err.toString()).contains("2 to 8 servers", "not 9");
    }
}
