package dev.belay.qemu.isolated;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.backup.GuestPath;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.Test;

/** Plays a rescue guest that a hostile file system has taken over. */
class GuestFilesTest {
    private static final GuestPath DOCS = GuestPath.parse("/data/docs");

    private static GuestFiles answering(String... answers) {
        return receiving(
                Stream.of(answers)
                        .map(text -> "0 " + text.length() + "\n" + text)
                        .collect(Collectors.joining())
                        .getBytes(US_ASCII));
    }

    private static GuestFiles receiving(byte[] bytes) {
        return new GuestFiles(new ByteArrayInputStream(bytes), OutputStream.nullOutputStream());
    }

    private static String file(String name) {
        return "33188 2 0 1 " + HexFormat.of().formatHex(name.getBytes(UTF_8)) + " \n";
    }

    @Test
    void archiveOmitsNamesThatLeadOutOfIt() throws IOException {
        var files =
                answering(
                        file("..") + file("../../etc/cron") + file("") + file("/abs") + file("ok"),
                        "hi",
                        "");
        var out = new ByteArrayOutputStream();

        DirectoryArchive.write(
                files,
                DOCS,
                new GuestFiles.Entry("docs", 040755, 0, Instant.EPOCH, 0, ""),
                true,
                out);

        var names = new ArrayList<String>();
        try (var zip = new ZipInputStream(new ByteArrayInputStream(out.toByteArray()))) {
            for (var entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                names.add(entry.getName());
            }
        }
        assertThat(names).containsExactly("docs/", "docs/ok", DirectoryArchive.REPORT_NAME);
    }

    @Test
    void fileThatEndsEarlyFails() {
        assertThatThrownBy(() ->
                        answering("").copy(DOCS, new byte[3], 5, OutputStream.nullOutputStream()))
                .hasMessageContaining("damaged");
    }

    @Test
    void garbledAnswersCauseOnlyErrors() {
        var random = new Random(109);
        var valid = ("0 " + file("name").length() + "\n" + file("name")).getBytes(US_ASCII);
        int failures = 0;
        for (int round = 0; round < 5000; round++) {
            var bytes = Arrays.copyOf(valid, valid.length - random.nextInt(2));
            bytes[random.nextInt(bytes.length)] = (byte) "09- \nfz%".charAt(random.nextInt(8));
            try {
                assertThat(receiving(bytes).list(DOCS, 0, 10)).hasSizeLessThan(2);
            } catch (IOException _) {
                failures++;
            }
        }
        assertThat(failures).isBetween(1, 4999);
        assertThatThrownBy(() -> receiving("0 9999999\n".getBytes(US_ASCII)).stat(DOCS))
                .hasMessageContaining("stopped answering");
    }
}
