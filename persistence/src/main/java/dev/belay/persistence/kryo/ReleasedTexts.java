package dev.belay.persistence.kryo;

import static java.util.stream.Collectors.toUnmodifiableMap;

import dev.belay.decision.CpuIdentity;
import dev.belay.decision.RefusalReason;
import dev.belay.decision.StartReport;
import dev.belay.model.CalendarRetention;
import dev.belay.model.PairAddress;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.CpuLevel;
import dev.belay.model.spec.HealthCheck;
import dev.belay.model.spec.HealthVerdict;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Reads the values that releases up to 0.4.0 encoded in strings and other components. These are the
 * implied values of the components that replaced the strings, so stored data depends on every
 * detail: never change this class, and never call it from a decision.
 */
final class ReleasedTexts {
    private static final String HEALTH_PREFIX = "the health check (";
    private static final Pattern HEALTH_VERDICT =
            Pattern.compile(
                    Pattern.quote(HEALTH_PREFIX)
                            + "(?:(?<agent>guest agent)|watchdog device|TCP port (?<port>\\d{1,5})(?: of (?<address>.+?))?)\\) "
                            + "(?:(?<doubt>does not pass)|failed(?: for (?<seconds>\\d{1,9}) s(?<boot> after the guest booted)?)?): ");

    private static final Pattern LACK_OF_MEMORY =
            Pattern.compile("only -?\\d+ MiB of \\d+ MiB free");

    private static final String NOTICE_PREFIX = "Notice: ";

    private static final String SECURE_BOOT_SUFFIX = "; Secure Boot in lockstep";
    private static final Pattern CPU_DETAILS =
            Pattern.compile(
                    "; vendor ([^;]+)(?:; missing ([^;]+))?(?:; TSC (\\d{1,9}) kHz)?(?:; level ([^;]+))?(?:; host (\\w+))?(?:; flags ([^;]+))?(; TSC scaling)?$");

    private static final Pattern RETENTION =
            Pattern.compile("[^ ]* (\\d{1,9}) (\\d{1,9}) (\\d{1,9}) ([^ ]*)");

    private ReleasedTexts() {}

    static boolean isFailedHealthCheck(String cause) {
        return cause.startsWith(HEALTH_PREFIX);
    }

    static Optional<HealthVerdict> healthVerdict(String problem) {
        if (!isFailedHealthCheck(problem)) {
            return Optional.empty();
        }
        var match = HEALTH_VERDICT.matcher(problem);
        if (!match.lookingAt()) {
            return Optional.empty();
        }
        var port = Optional.ofNullable(match.group("port")).map(Integer::valueOf);
        return Optional.of(
                new HealthVerdict(
                        match.group("doubt") != null
                                ? HealthVerdict.Kind.DOUBT
                                : match.group("boot") != null
                                        ? HealthVerdict.Kind.FAILED_BOOT
                                        : HealthVerdict.Kind.HANG,
                        port.isPresent()
                                ? HealthCheck.Type.TCP
                                : match.group("agent") != null
                                        ? HealthCheck.Type.AGENT
                                        : HealthCheck.Type.WATCHDOG,
                        port,
                        Optional.ofNullable(match.group("address")),
                        Optional.ofNullable(match.group("seconds"))
                                .map(Integer::valueOf)
                                .orElse(0)));
    }

    static RefusalReason.Kind refusalKind(ServerName server, String reason) {
        if (reason.equals("server " + server.value() + " is in maintenance")
                || reason.startsWith("it is in maintenance and")) { // Up to 0.2.0.
            return RefusalReason.Kind.MAINTENANCE;
        }
        return reason.startsWith("only ") && LACK_OF_MEMORY.matcher(reason).lookingAt()
                ? RefusalReason.Kind.MEMORY
                : RefusalReason.Kind.OTHER;
    }

    static Map<VmName, StartReport> startReports(Map<VmName, String> texts) {
        return texts.entrySet().stream()
                .collect(
                        toUnmodifiableMap(
                                Map.Entry::getKey, entry -> startReport(entry.getValue())));
    }

    private static StartReport startReport(String text) {
        return text.startsWith(NOTICE_PREFIX)
                ? new StartReport(false, text.substring(NOTICE_PREFIX.length()))
                : new StartReport(!text.isEmpty(), text);
    }

    static boolean offersSecureBootInLockstep(String cpu) {
        return cpu.endsWith(SECURE_BOOT_SUFFIX);
    }

    static CpuIdentity cpuIdentity(String cpu) {
        var text = cpu.replace(SECURE_BOOT_SUFFIX, "");
        var details = CPU_DETAILS.matcher(text);
        if (!details.find()) {
            return new CpuIdentity(text, "", List.of(), 0);
        }
        return new CpuIdentity(
                text.substring(0, details.start()),
                details.group(1),
                details.group(2) == null ? List.of() : List.of(details.group(2).split(" ")),
                details.group(3) == null ? 0 : Long.parseLong(details.group(3)),
                Optional.ofNullable(details.group(4)).flatMap(ReleasedTexts::cpuLevel),
                details.group(5) == null ? "" : details.group(5),
                details.group(6) == null ? List.of() : List.of(details.group(6).split(" ", -1)),
                details.group(7) != null);
    }

    private static Optional<CpuLevel> cpuLevel(String name) {
        return switch (name) {
            case "x86-64-v2" -> Optional.of(CpuLevel.V2);
            case "x86-64-v3" -> Optional.of(CpuLevel.V3);
            default -> Optional.empty();
        };
    }

    static boolean isRunningOutsideBelay(List<String> problems) {
        return problems.stream()
                .anyMatch(problem ->
                        problem.contains("The VM is running there outside Belay. Shut it down."));
    }

    static boolean isPrematureShutdownStep(String message) {
        return message.equals("The cluster shutdown is in another phase");
    }

    static String series(String seriesAndRetention) {
        return seriesAndRetention.split(" ", -1)[0];
    }

    static Optional<CalendarRetention> retention(String seriesAndRetention) {
        var match = RETENTION.matcher(seriesAndRetention);
        return match.matches()
                ? Optional.of(
                        new CalendarRetention(
                                Integer.parseInt(match.group(1)),
                                Integer.parseInt(match.group(2)),
                                Integer.parseInt(match.group(3)),
                                match.group(4)))
                : Optional.empty();
    }

    static boolean isFailedPruning(String remark) {
        return remark.contains(": older copies were not removed: ");
    }

    /**
     * Decodes one entry for each NIC, another for each NIC's marker port, and a last one with the
     * handshake port twice. Releases up to 0.3.0 had only the first kind, whose two ports differ.
     */
    static Optional<PairAddress.RelayPorts> relayPorts(List<PairAddress.NicPorts> entries) {
        if (entries.size() % 2 == 0 || entries.getLast().mirror() != entries.getLast().compare()) {
            return Optional.empty();
        }
        int nicCount = entries.size() / 2;
        return Optional.of(
                new PairAddress.RelayPorts(
                        IntStream.range(0, nicCount)
                                .mapToObj(nic ->
                                        new PairAddress.SecondaryNic(
                                                entries.get(nic).mirror(),
                                                entries.get(nic).compare(),
                                                entries.get(nicCount + nic).mirror()))
                                .toList(),
                        entries.getLast().mirror()));
    }
}
