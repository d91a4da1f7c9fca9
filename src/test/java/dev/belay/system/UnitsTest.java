package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The systemd units, as far as one can tell without a systemd that runs them. */
class UnitsTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final Path FIREWALL =
            ROOT.resolve("deployment/systemd/belay-docker-firewall.service");
    private static final Pattern SHELL = Pattern.compile("(?m)^ExecStart=/bin/sh -c '(.*)'$");

    /** A slip in a unit is a line that systemd ignores. */
    @Test
    void systemdUnderstandsEachLine(@TempDir Path folder) throws IOException {
        var analyze = Path.of("/usr/bin/systemd-analyze");
        assumeThat(analyze).exists();
        List<String> command = new ArrayList<>(List.of(analyze.toString(), "verify"));
        for (var unit :
                List.of(
                        ROOT.resolve("deployment/systemd/belay-node.service"),
                        FIREWALL,
                        ROOT.resolve("deployment/docker/belay-container.service"))) {
            var copy = folder.resolve(unit.getFileName());
            // The programs have to be there. Not every machine has Docker.
            Files.writeString(
                    copy,
                    Files.readString(unit)
                            .replace("/opt/belay/", ROOT + "/")
                            .replace("/usr/bin/docker", "/bin/true"));
            command.add(copy.toString());
        }

        assertThat(Script.run(command.toArray(String[]::new))).doesNotContain("belay-");
    }

    @Test
    void dockersFirewallGetsTheRulesForVmsOnce(@TempDir Path folder) throws IOException {
        Script.standIn(
                folder,
                "iptables",
                """
                #!/bin/sh
                rules=${0%/*}/rules
                how=$3
                shift 3
                case $how in
                  -S) ;;
                  -C) grep -qxF -- "$*" "$rules" ;;
                  -I) echo "$*" >>"$rules" ;;
                esac
                """);
        // Docker has no such chain there.
        Script.standIn(folder, "ip6tables", "#!/bin/sh\nexit 1\n");

        for (int start = 0; start < 2; start++) {
            Script.run("env", "PATH=" + folder + ":/usr/bin:/bin", "/bin/sh", "-c", firewall());
        }

        assertThat(folder.resolve("rules"))
                .hasContent(
                        """
                        DOCKER-USER -m physdev --physdev-is-bridged --physdev-in bly+ -j ACCEPT
                        DOCKER-USER -m physdev --physdev-is-bridged --physdev-out bly+ -j ACCEPT
                        """);
    }

    @Test
    void aMachineWithoutIptablesNeedsNoRules(@TempDir Path empty) throws IOException {
        assertThat(Script.run("env", "PATH=" + empty, "/bin/sh", "-c", firewall())).isEmpty();
    }

    /** What the unit for Docker's firewall has a shell do, after systemd has read it. */
    static String firewall() throws IOException {
        var shell = SHELL.matcher(Files.readString(FIREWALL).replace("\\\n", " "));
        assertThat(shell.find()).as("a command for a shell in %s", FIREWALL).isTrue();
        return shell.group(1).replace("$$", "$");
    }
}
