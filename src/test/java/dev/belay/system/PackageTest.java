package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests Belay's Debian package in a minimal root file system that has no source checkout, compiler
 * or network.
 */
@Tag("packaging")
class PackageTest {
    private static final Path WORK_DIRECTORY = Path.of("target/package-test").toAbsolutePath();
    private static final Path CLEAN_ROOT = WORK_DIRECTORY.resolve("root");
    private static final String CLEAN_ROOT_SCRIPT = "resources/clean-root.sh";

    @BeforeAll
    static void buildPackageAndRootFileSystem() throws IOException {
        Script.assumeRelocatableJdk();
        removeWorkDirectory(); // An aborted test run may have left files behind.
        var packageDirectory = WORK_DIRECTORY.resolve("packages");
        // A low compression level makes packaging faster.
        Script.run(
                "env",
                "BELAY_PACKAGE_LEVEL=1",
                "../../belay",
                "package",
                "--only",
                "deb",
                "--out",
                packageDirectory.toString());
        Script.run(CLEAN_ROOT_SCRIPT, "make", CLEAN_ROOT.toString());
        Script.run(
                "sh",
                "-c",
                "cp \"$(../../deployment/setup/release.sh --packaged)\"/packages/*.deb \"$0\"",
                CLEAN_ROOT.resolve("root/released.deb").toString());
        try (var debFiles = Files.newDirectoryStream(packageDirectory, "*.deb")) {
            for (var file : debFiles) {
                Files.move(file, CLEAN_ROOT.resolve("root").resolve(file.getFileName()));
            }
        }
    }

    @AfterAll
    static void removeWorkDirectory() throws IOException {
        Script.run("rm", "-rf", "--one-file-system", WORK_DIRECTORY.toString());
    }

    /** The README recommends the demo as a new user's first step. */
    @Test
    void demoRunsWithOnlyPackageInstalled() throws IOException {
        var output = installAndRunInCleanRoot("belay demo");

        assertThat(output)
                .contains("failover: 20 of 20.")
                .containsPattern("three power cuts.* \\d{3,} replies: none lost")
                .contains("disk: 30 of 30.")
                .containsPattern("from its mirror.* live-migrated to \\w+")
                .contains("Removed the lab");
    }

    /** Without the ahead-of-time (AOT) caches, a crashed node takes much longer to restart. */
    @Test
    void packagedJvmUsesAotCaches() throws IOException {
        var output =
                installAndRunInCleanRoot(
                        """
                        export BELAY_JAVA_OPTS=-Xlog:aot
                        belay --version
                        belay node --help
                        """);

        assertThat(output.lines().filter(line -> line.contains("Using AOT-linked classes: true")))
                .as("both the CLI and the node start with a valid AOT cache")
                .hasSize(2);
    }

    /**
     * Follows the installation guide, whose sample VM is named "first". The test runs the unit
     * file's commands directly, because systemd is not available.
     */
    @Test
    void quickStartWorksAndUninstallIsRefusedWhileVmRuns() throws IOException {
        installAndRunInCleanRoot(
                """
                grep -q '^License: Apache-2.0$' /usr/share/doc/belay/copyright
                unit=/usr/lib/systemd/system/belay-node.service
                echo "belay.no-such-key = 1" >/root/broken.conf
                code=0
                belay node --config /root/broken.conf || code=$?
                grep -w "RestartPreventExitStatus=.* $code" $unit    # otherwise systemd restarts the node forever
                cp /etc/belay/belay.conf.example /etc/belay/belay.conf
                $(sed -n 's/^ExecStartPre=-//p' $unit)
                export BELAY_PREFLIGHT=trust    # starts no preflight VM
                $(sed -n 's/^ExecStart=//p' $unit) >/root/node.log 2>&1 &
                node=$!
                until belay server list; do kill -0 $node || { cat /root/node.log; exit 1; }; done
                belay vm create -f /usr/lib/belay/guest/vm.yaml --wait
                mkdir /root/backups /root/content
                echo saved >/root/content/note
                mke2fs -q -t ext4 -d /root/content /root/disk 16M
                echo '{name: files, memoryMiB: 64, disks: [{name: data, kind: mirrored, format: raw, image: /root/disk}]}' >/root/files.yaml
                belay vm create -f /root/files.yaml --wait
                belay vm stop files --wait --kill
                belay vm backup files --to /root/backups
                belay vm files files /data/note --to /root
                cmp /root/note /root/content/note

                if dpkg --remove belay; then exit 1; fi
                belay vm show first | grep -q 'state  *Running'

                belay vm stop first --wait --kill
                kill $node
                code=0
                wait $node || code=$?
                grep -x "SuccessExitStatus=$code" $unit    # otherwise systemd marks the unit as failed
                dpkg --remove belay
                [ ! -e /usr/bin/belay ]
                [ ! -e /usr/lib/belay ]
                [ "$(stat -c %a /etc/belay/token)" = 600 ]
                [ -d /var/lib/belay/journal ]
                """);
    }

    /**
     * Updates from the last release and rolls back, with a fake systemctl. To detect a VM restart,
     * the test compares the PID of the VM's watchdog process, which is named "leash".
     */
    @Test
    void vmKeepsRunningWhileNodeIsUpdated() throws IOException {
        var output =
                Script.run(
                        CLEAN_ROOT_SCRIPT,
                        "run",
                        CLEAN_ROOT.toString(),
                        """
                        dpkg --remove belay
                        rm -rf /var/lib/belay
                        dpkg --install /root/released.deb
                        cat >/usr/local/bin/systemctl <<'END'
                        #!/bin/sh
                        old=$(cat /run/node.pid)
                        case $1 in
                          show) echo $old ;;
                          restart) kill $old; while [ $(cat /run/node.pid) = $old ]; do sleep 0.02; done ;;
                          *) echo running ;;
                        esac
                        END
                        chmod 755 /usr/local/bin/systemctl
                        export PATH=/usr/local/bin:$PATH BELAY_PREFLIGHT=trust    # starts no preflight VM
                        cp /etc/belay/belay.conf.example /etc/belay/belay.conf
                        /usr/lib/belay/make-token
                        while true; do
                          $(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/belay-node.service) >>/root/node.log 2>&1 &
                          echo $! >/run/node.new && mv /run/node.new /run/node.pid
                          wait $! || true
                        done &
                        trap '[ $? = 0 ] || tail -n 60 /root/node.log' EXIT
                        runs() { tr '\\0' ' ' </proc/$(cat /run/node.pid)/cmdline | grep -o 'belay/[^:]*/lib/belay-actors[^:]*'; }
                        timeout 100 bash -c 'until belay server list; do sleep 0.2; done'
                        belay vm create -f /usr/lib/belay/guest/vm.yaml --wait
                        # A new cluster of 0.4.0 starts at an older cluster version, from which no update is allowed.
                        timeout 100 bash -c 'until grep -sw ^4 /var/lib/belay/cluster-version; do belay update --finish; sleep 0.2; done'

                        dpkg --install /root/belay_*.deb
                        # The old version keeps running, and all of its files still exist.
                        belay vm stop first --wait --kill
                        belay vm start first --wait
                        leash=$(grep -lsx leash /proc/[0-9]*/comm)    # the watchdog exits when its VM does

                        belay update
                        runs | grep -F "run/$(cat /usr/lib/belay/dist/version)/"
                        belay update --back
                        runs | grep run/0.4.0
                        belay update
                        belay vm show first | grep 'state  *Running'
                        [ "$(grep -lsx leash /proc/[0-9]*/comm)" = "$leash" ]
                        """);

        assertThat(output)
                .contains("0.4.0", "all VMs are still running")
                .containsPattern("alpha .* 0.5.0; its VM kept running")
                .containsPattern("alpha .* 0.4.0; its VM kept running");
    }

    @Test
    void removalEndsTheLinkProberAndDeletesItsRoutes() throws IOException {
        installAndRunInCleanRoot(
                """
                /usr/lib/belay/newest/belay-links 7361 127.0.0.1 127.0.0.2=127.0.0.2 &
                prober=$!
                until ss -Hlun | grep -q :7361; do kill -0 $prober; done
                ip rule add pref 7355 lookup 7355
                ip route add 192.0.2.2 dev lo table 7355
                ip route add local 192.0.2.1/32 dev lo table local metric 7355 protocol kernel
                dpkg --remove belay
                code=0
                wait $prober || code=$?
                [ $code = 143 ]
                if { ip rule; ip route show table all; } | grep 7355; then exit 1; fi
                """);
    }

    @Test
    void sbomListsBundledComponents() throws IOException {
        installAndRunInCleanRoot("test -r /usr/lib/belay/sbom.cdx.json");

        var sbom =
                Mappers.PLAIN.readTree(CLEAN_ROOT.resolve("usr/lib/belay/sbom.cdx.json").toFile());
        assertThat(sbom.findValuesAsString("name"))
                .contains(
                        "qemu-system-x86",
                        "ovmf",
                        "swtpm",
                        "libc6",
                        "openjdk",
                        "logback-classic",
                        "@novnc/novnc");
    }

    /** Error messages refer users to the installed manual, so its links must work. */
    @Test
    void installedManualIncludesAllLinkTargets() throws IOException {
        installAndRunInCleanRoot("test -r /usr/share/doc/belay/belay-defaults.conf");

        LinkChecker.checkAllPages(CLEAN_ROOT.resolve("usr/lib/belay/docs"));
    }

    private static String installAndRunInCleanRoot(String script) throws IOException {
        return Script.run(
                CLEAN_ROOT_SCRIPT,
                "run",
                CLEAN_ROOT.toString(),
                // The tests share the root file system, but must not see each other's VMs.
                "rm -rf /var/lib/belay\ndpkg --install /root/belay_*.deb\n" + script);
    }

    @Test
    void installsOfflineAndExemptsNodeFromNeedrestart() throws IOException {
        var output =
                installAndRunInCleanRoot(
                        """
                        dpkg --purge belay
                        apt-cache show wireguard-tools >/dev/null    # apt lists the package, but cannot download it
                        apt-get install -y /root/belay_*.deb
                        /usr/lib/belay/newest/tools/wg --version
                        perl -e 'do "/etc/needrestart/conf.d/belay.conf";
                          print "restart=$nrconf{override_rc}{$_}." for grep "belay-node.service" =~ $_, keys %{$nrconf{override_rc}}'
                        belay doctor || true
                        """);
        assertThat(output)
                .contains("wireguard-tools v", "restart=0.")
                .doesNotContain("wg command is missing");
    }
}
