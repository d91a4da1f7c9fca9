package dev.belay.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

/** Tests the argument handling of {@code belay lab}, which runs a test cluster on one machine. */
class LabCommandTest {
    private final StringWriter err = new StringWriter();

    private int runLab(String... args) {
        return LabCommand.withErrorHandler(new CommandLine(new LabCommand()))
                .setErr(new PrintWriter(err))
                .execute(args);
    }

    /**
     * The nodes themselves also reject a two-node cluster, but only after the lab has been created.
     */
    @ParameterizedTest
    @CsvSource({"2, 0", "1, 1"})
    void rejectsTwoNodeLabBeforeStartingAnything(String servers, String witnesses) {
        assertThat(runLab("up", "--servers", servers, "--witnesses", witnesses)).isEqualTo(2);
        assertThat(err.toString()).startsWith("belay: a two-node cluster").contains("three");
    }

    @ParameterizedTest
    @CsvSource({
        "up --servers 0, 1 to 20 servers",
        "up --servers 99, 1 to 20 servers",
        "up --witnesses 6, 0 to 5 witnesses",
        "up --witnesses=-1, 0 to 5 witnesses",
        "up --witness 1, --witness",
        "up --name Lab, 20 lowercase letters",
        "up --setting belay.journal, KEY=VALUE",
        "up --setting a}b=1, KEY=VALUE",
        "up --setting a.b=[1, JSON array",
        "up --setting a.b=[1]c=2, JSON array",
        "up --timeout 0, positive integer",
        "logs alpha --lines=-1, positive integer",
        "vm web --memory 0, positive integer",
        "fail alpha fan, disk, uplink",
        "fail alpha disk --how silent, 'error, hang, full, read-only'",
        "fail alpha uplink --how hang, 'carrier, silent'",
        "fail alpha link --how slow, 'lossy, congested, distant'",
        "switch reboot, 'off, on'",
        "damage alpha web, either --how MODE or --remember",
        "damage alpha web --how delete --remember, either --how MODE or --remember",
        "damage alpha web --how burn, 'truncate, roll-back, delete, corrupt, edit, unreadable'",
        "damage alpha web --how corrupt --offset=-1, not a number of bytes",
        "damage alpha web --how truncate --offset 4K, omit --offset",
        "damage alpha web --how delete --length 1, omit --length",
        "damage alpha web --how roll-back --disk data, omit --disk",
        "vm web --level best, 'restart, component or system'",
        "vm Web, 40 lowercase letters",
        "vm web --level system --disk shared, mirrored or none",
    })
    void invalidArgumentExitsWithCode2AndListsValidValues(String args, String expectedMessage) {
        assertThat(runLab(args.split(" "))).isEqualTo(2);
        assertThat(err.toString()).contains(expectedMessage);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "a.b-c=20 | a.b-c = \"20\"",
                "a=http://b/#${c}=\" | a = \"http://b/#${c}=\\\"\"",
                "a=[1, \"b\"] | a = [1,\"b\"]"
            })
    void settingValueStaysText(String argument, String line) {
        assertThat(new SettingConverter().convert(argument)).isEqualTo(line);
    }

    /**
     * Options are recognized even after {@code --}. They cannot be confused with node names, which
     * never start with a dash.
     */
    @ParameterizedTest
    @CsvSource({
        "lab clock alpha -- -1h --name x, lab clock alpha --name x -- -1h",
        "lab clock alpha -- -1h --lab=x --json, lab clock alpha --lab=x --json -- -1h",
        "lab clock alpha --name x -- -1h, lab clock alpha --name x -- -1h",
        "lab clock alpha -- -1h --name, lab clock alpha -- -1h --name",
        "vm show -- --name x, vm show -- --name x",
        "lab status --name x, lab status --name x"
    })
    void acceptsCommonOptionsAfterDoubleDash(String input, String expected) {
        assertThat(LabCommand.hoistCommonOptions(input.split(" ")))
                .containsExactly(expected.split(" "));
    }

    @ParameterizedTest
    @CsvSource({"0, 0", "512, 512", "4k, 4096", "8M, 8388608", "20G, 21474836480"})
    void byteCountsHaveBinarySuffixes(String text, long expected) {
        assertThat(new LabConverters.ByteCountConverter().convert(text)).isEqualTo(expected);
    }

    @Test
    void missingLabExitsWithCode1() {
        assertThat(runLab("status", "--name", "no-such-lab")).isEqualTo(1);
        assertThat(err.toString()).startsWith("belay: no lab named 'no-such-lab'");
    }

    @Test
    void unknownEnumValueExitsWithCode2() {
        assertThat(runLab("cut", "alpha", "--direction", "up")).isEqualTo(2);
        assertThat(err.toString()).contains("'up' is not one of in, out, both");
    }
}
