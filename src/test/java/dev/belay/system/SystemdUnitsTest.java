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

/** Checks the systemd units without running systemd. */
class SystemdUnitsTest {
    private static final Path ROOT = Path.of("../..").toAbsolutePath().normalize();
    private static final Path FIREWALL_UNIT =
            ROOT.resolve("deployment/systemd/belay-docker-firewall.service");
    private static final Pattern SHELL_COMMAND =
            Pattern.compile("(?m)^ExecStart=/bin/sh -c '(.*)'$");

    /** At run time, systemd would simply ignore a mistyped line. */
    @Test
    void systemdAnalyzeReportsNoProblems(@TempDir Path directory) throws IOException {
        var analyze = Path.of("/usr/bin/systemd-analyze");
        assumeThat(analyze).exists();
        List<String> command = new ArrayList<>(List.of(analyze.toString(), "verify"));
        for (var unit :
                List.of(
                        ROOT.resolve("deployment/systemd/belay-node.service"),
                        FIREWALL_UNIT,
                        ROOT.resolve("deployment/docker/belay-container.service"))) {
            var copy = directory.resolve(unit.getFileName());
            // systemd-analyze requires the referenced programs to exist, but not every machine has
            // Docker.
            Files.writeString(
                    copy,
                    Files.readString(unit)
                            .replace("/opt/belay/", ROOT + "/")
                            .replace("/usr/bin/docker", "/bin/true"));
            command.add(copy.toString());
        }

        assertThat(Script.run(command.toArray(String[]::new))).doesNotContain("belay-");
    }

    /** The pattern "bly+" matches Belay's tap devices. */
    @Test
    void addsVmRulesToDockerFirewallOnlyOnce(@TempDir Path directory) throws IOException {
        Script.installFakeProgram(
                directory,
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
        // Simulate a missing DOCKER-USER chain for IPv6.
        Script.installFakeProgram(directory, "ip6tables", "#!/bin/sh\nexit 1\n");

        for (int run = 0; run < 2; run++) {
            Script.run(
                    "env",
                    "PATH=" + directory + ":/usr/bin:/bin",
                    "/bin/sh",
                    "-c",
                    firewallCommand());
        }

        assertThat(directory.resolve("rules"))
                .hasContent(
                        """
                        DOCKER-USER -m physdev --physdev-is-bridged --physdev-in bly+ -j ACCEPT
                        DOCKER-USER -m physdev --physdev-is-bridged --physdev-out bly+ -j ACCEPT
                        """);
    }

    @Test
    void firewallUnitSucceedsWithoutIptables(@TempDir Path emptyDirectory) throws IOException {
        assertThat(Script.run("env", "PATH=" + emptyDirectory, "/bin/sh", "-c", firewallCommand()))
                .isEmpty();
    }

    /** Returns the shell command of the Docker firewall unit, unescaped as systemd would. */
    static String firewallCommand() throws IOException {
        var matcher = SHELL_COMMAND.matcher(Files.readString(FIREWALL_UNIT).replace("\\\n", " "));
        assertThat(matcher.find()).as("shell command in %s", FIREWALL_UNIT).isTrue();
        return matcher.group(1).replace("$$", "$");
    }
}
