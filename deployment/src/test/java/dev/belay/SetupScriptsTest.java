package dev.belay;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.belay.input.Mappers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the setup scripts by running real {@code apt} against package archives in local
 * directories. Shell helpers such as {@code suite} and {@code add_source} are defined in
 * local-archives.sh.
 */
class SetupScriptsTest {
    @TempDir private Path dir = Path.of("");

    @BeforeEach
    void requireApt() {
        assumeThat(Path.of("/usr/lib/apt/apt-helper")).exists();
    }

    @Test
    void usesFirstWorkingMirrorFromCloudImageMirrorList() throws IOException {
        assertThat(
                        run(
                                """
                                suite cloud trixie-backports; suite fixes trixie-security
                                printf '# comment\\nfile:%s/gone\\nfile:%s/cloud/\\tpriority:1' $PWD $PWD >main.list
                                echo file:$PWD/fixes >security.list
                                add_source file:$PWD/vendor/debian bookworm
                                add_source mirror+file://$PWD/main.list bookworm
                                add_source mirror+file:$PWD/security.list bookworm-security
                                debian_mirror; debian_security_mirror file:/none
                                """))
                .isEqualTo("file:/cloud\nfile:/fixes\n");
    }

    @Test
    void usesDefaultDebootstrapMirrorOnUbuntu() throws IOException {
        assertThat(
                        run(
                                """
                                suite ubuntu trixie-backports
                                add_source file:$PWD/ubuntu jammy jammy-security noble noble-security
                                add_source file:$PWD/vendor/debian stable
                                debian_mirror; debian_security_mirror "$(debian_mirror)"
                                """))
                .isEqualTo("file:/debian\nfile:/debian-security\n");
    }

    @Test
    void suggestsEnvironmentVariableWhenNoMirrorWorks() throws IOException {
        assertThat(run("rm -r debian; ! (debian_mirror)")).contains("BELAY_DEBIAN_MIRROR");
    }

    @Test
    void refreshFetchesWireGuardSecurityFixAndKeepsOldVersion() throws IOException {
        assertThat(
                        run(
                                """
                                add_wg debian trixie 1.1
                                old=$("$belay_setup/wg.sh")
                                add_wg debian-security trixie-security 1.10
                                "$belay_setup/wg.sh" --refresh
                                cat "$old/wg.bin" "$("$belay_setup/wg.sh")"/{wg.bin,packages.txt}
                                """))
                .endsWith("1.1\n1.10\nwireguard-tools 1.10 amd64 wireguard 1.10 debian trixie\n");
    }

    @Test
    void missingSecurityArchiveIsFatalOnlyForRefresh() throws IOException {
        assertThat(
                        run(
                                """
                                add_wg debian trixie 1.1; rm -r debian-security
                                "$belay_setup/wg.sh"
                                ! "$belay_setup/wg.sh" --refresh
                                """))
                .containsSubsequence("warning", "BELAY_DEBIAN_SECURITY_MIRROR", "updates failed");
    }

    @Test
    void prefersTestedQemuOverNewerVersion() throws IOException {
        assertThat(
                        run(
                                """
                                add_qemu trixie-backports 99.0.0
                                add_qemu trixie "$(tested_series qemu).77"
                                "$belay_setup/qemu.sh" --private
                                """))
                .containsPattern("/qemu-[0-9.]+77-")
                .doesNotContain("warning");
    }

    @Test
    void refreshReplacesTestedQemuOnlyOnRequest() throws IOException {
        assertThat(
                        run(
                                """
                                add_qemu trixie-backports "$(tested_series qemu).77"
                                tested=$("$belay_setup/qemu.sh" --private)
                                add_qemu trixie-backports 99.0.0
                                "$belay_setup/qemu.sh" --refresh
                                [ "$("$belay_setup/qemu.sh" --private)" = "$tested" ]
                                BELAY_REFRESH=untested "$belay_setup/qemu.sh" --refresh
                                "$belay_setup/qemu.sh" --private
                                """))
                .containsSubsequence("keeping the tested QEMU", "/qemu-99.0.0-");
    }

    @Test
    void takesTestedQemuFromSnapshotWhenTheMirrorHasMovedOn() throws IOException {
        assertThat(
                        run(
                                """
                                add_qemu trixie-backports 99.0.0
                                add_qemu trixie-backports "$(tested_series qemu).77" snapshot
                                "$belay_setup/qemu.sh" --private
                                """))
                .containsPattern("/qemu-[0-9.]+77-")
                .doesNotContain("warning");
    }

    @Test
    void explainsThatNoArchiveHasTheTestedQemu() throws IOException {
        assertThat(run("add_qemu trixie-backports 99.0.0; ! \"$belay_setup/qemu.sh\" --private"))
                .contains("BELAY_DEBIAN_SNAPSHOT", "BELAY_REFRESH=untested");
    }

    @Test
    void warnsAboutUntestedQemuVersion() throws IOException {
        assertThat(
                        run(
                                "add_qemu trixie-backports 99.0.0; BELAY_REFRESH=untested \"$belay_setup/qemu.sh\" --private"))
                .contains("/qemu-99.0.0-", "QEMU 99.0.0 is untested");
        assertThat(dir.resolve("cache")).isDirectoryNotContaining("glob:**/.making.*");
    }

    @Test
    void sbomListsEveryKindOfComponent() throws IOException {
        stagePackage();
        run("\"$belay_setup/../package/sbom.sh\" home dependencies");

        var sbom = Mappers.PLAIN.readTree(dir.resolve("home/sbom.cdx.json").toFile());
        assertThat(sbom.findValuesAsString("purl"))
                .contains(
                        "pkg:deb/debian/extra@1:2%2Bb1?arch=all&distro=trixie&upstream=src%401:2",
                        "pkg:generic/openjdk@25.0.1",
                        "pkg:maven/org.x/lib@1.0-2?classifier=native",
                        "pkg:maven/org.y/shaded@3")
                .anyMatch(purl -> purl.startsWith("pkg:npm/%40novnc/novnc@"));
    }

    @Test
    void sbomIsNotWrittenForUnlistedJarOrInvalidPackageList() throws IOException {
        stagePackage();
        var failingCommand = "! \"$belay_setup/../package/sbom.sh\" home dependencies";
        assertThat(run("touch home/lib/stray.jar; " + failingCommand))
                .contains("stray.jar is not listed");
        assertThat(run("rm home/lib/stray.jar; echo 'a\" 1' >home/packages.txt; " + failingCommand))
                .contains("invalid name");
        assertThat(dir.resolve("home/sbom.cdx.json")).doesNotExist();
    }

    private void stagePackage() throws IOException {
        try (var jar = new ZipOutputStream(Files.newOutputStream(dir.resolve("jar")))) {
            jar.putNextEntry(new ZipEntry("META-INF/maven/org.y/shaded/pom.properties"));
            jar.write("version=3\r\ngroupId=org.y\r\nartifactId=shaded".getBytes(UTF_8));
        }
        run(
                """
                mkdir -p home/{qemu,tools,guest,extra,java,lib}
                for part in qemu tools guest extra; do
                  echo "$part 1:2+b1 all src 1:2 debian trixie" >home/$part/packages.txt
                done
                echo 1.0 >home/version; echo 'JAVA_VERSION="25.0.1"' >home/java/release
                cp jar home/lib/lib-1.0-2-native.jar; cp jar home/lib/belay-cluster-node-1.0.jar
                echo '   org.x:lib:jar:native:1.0-2:runtime -- module lib (auto)' >dependencies
                """);
    }

    /**
     * Runs a script, asserts that it succeeds, and returns its output with the temporary directory
     * stripped from all paths.
     */
    private String run(String script) throws IOException {
        var helperScript = Path.of("src/test/resources/local-archives.sh").toAbsolutePath();
        var process =
                new ProcessBuilder("bash", "-c", ". \"$0\"\n" + script, helperScript.toString())
                        .directory(dir.toFile())
                        .redirectErrorStream(true)
                        .start();
        var output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.onExit().join().exitValue()).as(output).isZero();
        return output.replace(dir.toRealPath().toString(), "");
    }
}
