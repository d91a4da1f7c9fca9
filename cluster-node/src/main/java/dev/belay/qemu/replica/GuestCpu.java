package dev.belay.qemu.replica;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.CpuIdentity;
import dev.belay.model.spec.CpuFlags;
import dev.belay.model.spec.CpuLevel;
import dev.belay.os.Sha256;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.StoredJson;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;

/** The accelerator and CPU that guests get on this server, as determined by probing QEMU. */
public record GuestCpu(String accelerator, CpuIdentity identity) {
    /** QEMU's default model. */
    static final String BASE_MODEL = "qemu64";

    /** The Hyper-V enlightenments (paravirtualization features) that every Windows VM gets. */
    static final String BASIC_HYPER_V_OPTIONS =
            ",hv_relaxed=on,hv_vapic=on,hv_spinlocks=0x1fff,hv_time=on";

    private static final Path CPU_INFO = Path.of("/proc/cpuinfo");

    /** The models that pass the server's CPU features through to the guest. */
    private static final Set<String> HOST_MODELS = Set.of("host", "max");

    private static final Pattern MODEL_NAME_PREFIX = Pattern.compile("model name\\s*:\\s*");

    private static final String QUERIES =
            """
            {"execute":"qmp_capabilities"}
            {"execute":"query-accelerators","id":"accelerator"}
            {"execute":"qom-get","id":"vendor","arguments":{"path":"CPU","property":"vendor"}}
            {"execute":"qom-get","id":"missing","arguments":{"path":"CPU","property":"unavailable-features"}}
            {"execute":"qom-get","id":"rate","arguments":{"path":"CPU","property":"tsc-frequency"}}
            {"execute":"query-cpu-model-expansion","id":"max","arguments":{"type":"static","model":{"name":"max"}}}
            {"execute":"quit"}
            """
                    .replace("CPU", "/machine/unattached/device[0]");

    /**
     * Starts a paused QEMU and queries its CPU. The configured model does not fully determine that
     * CPU: under KVM the guest sees the host's vendor, and QEMU drops any features that the host
     * lacks. This method blocks.
     */
    public static GuestCpu detect(QemuSettings settings) {
        return fromProbeResult(
                probe(settings, settings.cpu()), describeModel(settings.cpu(), hostCpuName()));
    }

    /**
     * Runs further probes for Hyper-V enlightenments and TSC scaling, and adds the results. This
     * method blocks.
     */
    public GuestCpu withProbedCapabilities(QemuSettings settings) {
        boolean isKvm = accelerator.equals("kvm");
        var flags = new ArrayList<>(identity.flags());
        // Assume Hyper-V support unless QEMU explicitly rejects it, because a false negative would
        // keep VMs off this server. Without KVM, QEMU accepts the flags and ignores them.
        if (!isKvm || !qemuRejectsHyperV(settings)) {
            flags.addAll(CpuFlags.HYPER_V);
        }
        // Test TSC scaling with half the host's frequency, since KVM can emulate a higher one
        // without scaling. If a TSC frequency is configured, scaling is useless, because QEMU
        // rejects guests with any other frequency.
        boolean supportsTscScaling =
                isKvm
                        && identity.tscKhz() > 0
                        && !settings.cpu().contains("tsc-freq")
                        && probe(
                                        settings.withAccel("kvm"),
                                        BASE_MODEL
                                                + ",tsc-frequency="
                                                + identity.tscKhz() / 2 * 1000)
                                .isSuccess();
        return new GuestCpu(accelerator, identity.withCapabilities(flags, supportsTscScaling));
    }

    private static boolean qemuRejectsHyperV(QemuSettings settings) {
        var result =
                probe(
                        settings,
                        BASE_MODEL + BASIC_HYPER_V_OPTIONS + optionsToEnable(CpuFlags.HYPER_V));
        return result.status() > 0 && result.output().matches("(?s).*Hyper-?V.*");
    }

    static String optionsToEnable(List<String> flags) {
        return flags.stream().map(flag -> "," + flag + "=on").collect(joining());
    }

    private static Tool.Result probe(QemuSettings settings, String cpu) {
        var command =
                new ArrayList<>(
                        List.of(
                                settings.qemuBinary().toString(),
                                "-machine",
                                settings.machine() + ",accel=" + settings.accel()));
        command.addAll(
                List.of(
                        "-S -m 16 -nodefaults -no-user-config -display none -qmp stdio"
                                .split(" ")));
        if (!cpu.isBlank()) {
            command.addAll(List.of("-cpu", cpu));
        }
        return Tool.run(settings.timeout(), QUERIES, command);
    }

    /**
     * Returns the {@code -cpu} value for a VM that specifies its own CPU model.
     *
     * @param serverCpuSetting the server's default {@code -cpu} value; only its TSC frequency is
     *     used
     */
    public static String cpuOption(String model, String serverCpuSetting) {
        var parts = new ArrayList<String>();
        var level = CpuLevel.fromName(model);
        parts.add(level.isPresent() ? BASE_MODEL : model);
        level.ifPresent(
                cpuLevel -> cpuLevel.features().forEach(feature -> parts.add(feature + "=on")));
        Stream.of(serverCpuSetting.split(",", -1))
                .filter(part -> part.startsWith("tsc-freq"))
                .forEach(parts::add);
        return String.join(",", parts);
    }

    static GuestCpu fromProbeResult(Tool.Result probeResult, String model) {
        var replies = StoredJson.MAPPER.createObjectNode();
        for (var line :
                probeResult
                        .output()
                        .lines()
                        .filter(line -> line.startsWith("{\"return\""))
                        .toList()) {
            try {
                var reply = StoredJson.MAPPER.readTree(line);
                replies.set(reply.path("id").asString(""), reply.get("return"));
            } catch (JacksonException _) {
                // The check below reports this failure as a missing reply.
            }
        }
        if (!Stream.of("accelerator", "vendor", "missing", "rate").allMatch(replies::has)) {
            throw new HypervisorException(
                    "QEMU cannot create a guest CPU: "
                            + new Tool.Result(
                                            probeResult.status(),
                                            probeResult.output().replaceAll("(?m)^\\{.*\\R", ""))
                                    .errorMessage(),
                    true);
        }
        var features =
                replies.at("/max/model/props")
                        .propertyStream()
                        .filter(feature -> feature.getValue().booleanValue(false))
                        .map(Map.Entry::getKey)
                        .sorted()
                        .toList();
        return new GuestCpu(
                replies.at("/accelerator/enabled").asString(""),
                new CpuIdentity(
                        model,
                        replies.path("vendor").asString(""),
                        replies.path("missing")
                                .valueStream()
                                .map(item -> item.asString(""))
                                .toList(),
                        replies.path("rate").asLong(0) / 1000,
                        CpuLevel.highestSupportedBy(features),
                        features.isEmpty()
                                ? ""
                                : Sha256.hex(String.join(" ", features)).substring(0, 8),
                        CpuFlags.ALL.stream().filter(features::contains).toList(),
                        false));
    }

    static String describeModel(String serverCpuSetting, String hostCpuName) {
        if (serverCpuSetting.isBlank()) {
            return CpuIdentity.DEFAULT_MODEL;
        }
        return HOST_MODELS.contains(serverCpuSetting.split(",", 2)[0].strip())
                ? serverCpuSetting + " (" + hostCpuName + ")"
                : serverCpuSetting;
    }

    private static String hostCpuName() {
        try (var lines = Files.lines(CPU_INFO)) {
            return parseModelName(lines);
        } catch (IOException e) {
            return parseModelName(Stream.empty());
        }
    }

    static String parseModelName(Stream<String> cpuInfo) {
        return cpuInfo.filter(line -> MODEL_NAME_PREFIX.matcher(line).lookingAt())
                .map(line -> MODEL_NAME_PREFIX.matcher(line).replaceFirst("").strip())
                .findFirst()
                .orElse("of unknown name");
    }
}
