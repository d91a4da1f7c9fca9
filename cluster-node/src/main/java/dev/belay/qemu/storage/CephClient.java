package dev.belay.qemu.storage;

import dev.belay.model.spec.DiskLocation;
import dev.belay.os.Tool;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** Runs {@code belay-rbd} on one image. See {@code deployment/ceph/README.md}. */
record CephClient(StorageSettings settings, DiskLocation.CephImage image) {
    private static final int REQUEST_SECONDS = 5;
    private static final Duration TIMEOUT = Duration.ofSeconds(4L * REQUEST_SECONDS);
    private static final Pattern ERROR = Pattern.compile("(?m)^error (\\w+) (\\d+) (.*)$");
    private static final Pattern KEY =
            Pattern.compile("(?m)^\\h*key\\h*=\\h*\"?([A-Za-z0-9+/]{2})");
    private static final String NO_SUCH_IMAGE = "error image 2 ";

    CephImageStatus status() {
        return parse(require(run("status")));
    }

    /** Returns empty if the pool has no such image. */
    Optional<CephImageStatus> findStatus() {
        var result = run("status");
        return result.output().contains(NO_SUCH_IMAGE)
                ? Optional.empty()
                : Optional.of(parse(require(result)));
    }

    private static CephImageStatus parse(String output) {
        return CephImageStatus.parse(output)
                .orElseThrow(() -> new HypervisorException("belay-rbd printed no status.", true));
    }

    void record(CephImageStatus.RecordedWriter writer) {
        require(run("record", writer.toString()));
    }

    void evict(String client) {
        require(run("evict", client));
    }

    void create(long sizeBytes) {
        require(run("create", Long.toString(sizeBytes)));
    }

    /** Takes as long as the image is large. */
    void remove() {
        require(Tool.of(command("remove")).run());
    }

    private Tool.Result run(String... arguments) {
        return Tool.run(TIMEOUT, command(arguments));
    }

    private List<String> command(String... arguments) {
        var program = settings.cephPackage().resolve("belay-rbd");
        if (!Files.isExecutable(program)) {
            throw new HypervisorException(
                    "This server lacks Ceph's libraries. Install the package belay-ceph.", true);
        }
        requireReadable(settings.cephConfig(), "config");
        requireReadable(settings.cephKeyring(), "keyring");
        var command =
                new ArrayList<>(
                        List.of(
                                program.toString(),
                                settings.cephConfig().toString(),
                                settings.cephUser(),
                                settings.cephKeyring().toString(),
                                Integer.toString(REQUEST_SECONDS),
                                image.pool(),
                                image.namespace(),
                                image.image()));
        command.addAll(List.of(arguments));
        return command;
    }

    private static void requireReadable(Path file, String setting) {
        if (!Files.isReadable(file)) {
            throw new HypervisorException(
                    "Cannot read %s. Copy it from the Ceph cluster, or set belay.storage.ceph.%s."
                            .formatted(file, setting),
                    true);
        }
    }

    private String require(Tool.Result result) {
        if (result.isSuccess()) {
            return result.output();
        }
        var error = ERROR.matcher(result.output());
        throw new HypervisorException(
                error.find()
                        ? explain(error.group(1), error.group(2), error.group(3))
                        : "Ceph did not respond: %s.".formatted(result.errorMessage()),
                true);
    }

    private String explain(String step, String errorNumber, String errorText) {
        boolean isDenied = errorNumber.equals("1") || errorNumber.equals("13");
        if (errorNumber.equals("110")) {
            return "Ceph did not respond within %d s. Check its health, the network, and mon_host in %s."
                    .formatted(REQUEST_SECONDS, settings.cephConfig());
        }
        if (step.equals("connect") && hasNewerKeyType()) {
            return "Ceph did not accept client.%s (%s). Its key has a type newer than aes, which needs librbd 19.2.6, 20.2.4 or later. Build belay-ceph with such a librbd, or create an aes key: see shared-storage.md in the manual"
                    .formatted(settings.cephUser(), errorText);
        }
        if (step.equals("connect")) {
            return "Ceph did not accept client.%1$s (%2$s). Compare %3$s with: ceph auth get client.%1$s"
                    .formatted(settings.cephUser(), errorText, settings.cephKeyring());
        }
        if (isDenied) {
            return "Ceph denied access. Run: ceph auth caps client.%s mon 'profile rbd' osd 'profile rbd pool=%s'"
                    .formatted(settings.cephUser(), image.pool());
        }
        if (errorNumber.equals("2") && step.equals("pool")) {
            return "Ceph has no pool '%s'. Correct the path.".formatted(image.pool());
        }
        if (errorNumber.equals("2") && step.equals("image")) {
            return "Ceph has no such image. Correct the path, or create it with rbd create.";
        }
        return "Ceph failed at the step '%s': %s.".formatted(step, errorText);
    }

    private boolean hasNewerKeyType() {
        try {
            return hasNewerKeyType(
                    Files.readString(settings.cephKeyring(), StandardCharsets.ISO_8859_1));
        } catch (IOException _) {
            return false;
        }
    }

    /** A key begins with its type in two bytes, so one of the type aes (1) begins with AQ. */
    static boolean hasNewerKeyType(String keyring) {
        return KEY.matcher(keyring).results().anyMatch(key -> !key.group(1).equals("AQ"));
    }
}
