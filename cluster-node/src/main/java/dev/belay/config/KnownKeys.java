package dev.belay.config;

import static java.util.stream.Collectors.joining;

import dev.belay.input.Spelling;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Maps each of Belay's settings to its type. The keys omit the leading "belay.". The settings are
 * documented in belay-defaults.conf. In the keys, "leash" is the watchdog, "lifeline" is a liveness
 * port, "detour" is uplink failover, and "calm" is failover damping.
 *
 * <p>A duration without a unit is read as milliseconds. To detect a forgotten unit, each {@link
 * DurationSetting} declares an expected magnitude.
 */
final class KnownKeys {
    /** Settings that are lists, or maps with arbitrary keys. Each is validated where it is read. */
    private static final Set<String> STRUCTURED_KEYS =
            Set.of("cluster.nodes", "uplinks", "gateways", "fencing.agents", "kryo.types");

    private static final int MAX_SUGGESTIONS = 3;

    private static final Map<String, SettingType> SCALAR_TYPES = new LinkedHashMap<>();

    static {
        register(SettingType.any(), "node.name", "node.data-dir", "node.disks-dir", "node.run-dir");
        register(SettingType.any(), "node.boot-id", "lockstep.proofs");
        register(SettingType.any(), "http.token-file", "http.certificate", "http.certificate-key");
        register(SettingType.any(), "alerts.command");
        register(BmcSettings::validateAddress, "bmc.address");
        register(SettingType.any(), "bmc.user", "bmc.password-file", "bmc.ignore");
        register(BmcSettings::validateFingerprint, "bmc.fingerprint");
        register(DurationSetting.withMinUnitlessMillis(1000), "bmc.interval");
        register(
                SettingType.oneOf(
                        "auto",
                        "json",
                        "slack",
                        "teams",
                        "discord",
                        "google-chat",
                        "ntfy",
                        "uptime-kuma"),
                "alerts.webhook-format");
        register(SettingType.httpUrlOrEmpty(), "alerts.webhook", "alerts.heartbeat-url");
        register(SettingType.mailAddresses(), "alerts.mail.to", "alerts.mail.from");
        register(HostAddress::validateMailServer, "alerts.mail.server");
        register(SettingType.portOrAuto(), "alerts.mail.port");
        register(SettingType.oneOf("starttls", "on", "off"), "alerts.mail.tls");
        register(SettingType.any(), "alerts.mail.user", "alerts.mail.password-file");
        register(SettingType.any(), "qemu.system", "qemu.storage-daemon", "qemu.img", "qemu.leash");
        register(SettingType.requiringLowerCaseFor("(kvm|tcg)(:(kvm|tcg))*"), "qemu.accel");
        register(SettingType.requiringLowerCaseFor("pc|q35"), "qemu.machine");
        register(SettingType.requiringLowerCaseFor("host|max|qemu64"), "qemu.cpu");
        register(HostAddress::validateListenAddress, "http.address");
        register(SettingType.portOrAuto(), "http.port");
        register(HostAddress::validateSiteAddress, "site.address");
        register(
                SettingType.port(),
                "cluster.port",
                "cluster.lifeline-port",
                "cluster.replica-lifeline-port");
        register(
                SettingType.port(),
                "journal.port",
                "detour.port",
                "cluster.join-port",
                "cluster.link-port",
                "site.port",
                "tunnel.port");
        register(SettingType.any(), "tunnel.program");
        register(SettingType.onOrOff(), "tunnel.encrypt", "http.remote", "cluster.power-off");
        register(SettingType.oneOf("3", "5", "0"), "cluster.voters");
        register(new MebibytesSetting(), "server.memory-mib");
        register(new IntegerSetting(10, 1_000_000), "journal.checkpoint-events");
        register(new IntegerSetting(0, Integer.MAX_VALUE), "server.starts-at-once");
        register(new IntegerSetting(0, 99), "qemu.max-throttle");
        register(
                SettingType.onOrOff(),
                "detour.allowed",
                "lease.change-terms",
                "mirror.drop-slow",
                "qemu.confine",
                "storage.ring");
        register(SettingType.oneOf("prove", "trust"), "lockstep.preflight", "storage.file-locks");
        register(SettingType.any(), "storage.ceph.config", "storage.ceph.keyring");
        register(SettingType.cephUser(), "storage.ceph.user");
        register(SettingType.subnets(), "storage.ceph.networks");
        register(DurationSetting.typicallyMinutesOrHours(), "calm.cool-down");
        register(DurationSetting.withMinUnitlessMillis(1000), "storage.backup-target-timeout");
        register(
                DurationSetting.typicallySeconds(),
                "calm.freeze-window",
                "detour.trust-after",
                "lease.duration");
        register(
                DurationSetting.typicallySeconds(),
                "membership.confirm-refused",
                "membership.absent");
        register(
                DurationSetting.withMinUnitlessMillis(100),
                "cluster.look-before-founding",
                "site.silence-before-takeover",
                "cluster.version-after");
        register(DurationSetting.withMinUnitlessMillis(100).orOff(), "fencing.after-silence");
        register(DurationSetting.typicallyMinutesOrHours().orOff(), "mirror.compare-interval");
        register(
                DurationSetting.typicallyMinutesOrHours(),
                "journal.checkpoint-age",
                "journal.archive-retention");
        register(
                DurationSetting.withMinUnitlessMillis(10),
                "journal.election-timeout-min",
                "journal.election-timeout-max");
        register(
                DurationSetting.withMinUnitlessMillis(10),
                "lease.renew-interval",
                "lease.kill-budget",
                "lease.margin");
        register(DurationSetting.withMinUnitlessMillis(1000), "lease.shared-disk-pause");
        register(
                DurationSetting.withMinUnitlessMillis(10),
                "membership.confirm-silent",
                "mirror.silence",
                "lockstep.silence");
        register(
                DurationSetting.withMinUnitlessMillis(10),
                "lockstep.checkpoint-delay",
                "lockstep.latency-budget");
        register(
                DurationSetting.withMinUnitlessMillis(10),
                "lockstep.checkpoint-delay-min",
                "lockstep.checkpoint-delay-max");
    }

    private KnownKeys() {}

    private static void register(SettingType type, String... keys) {
        for (var key : keys) {
            SCALAR_TYPES.put(key, type);
        }
    }

    static Set<String> scalarKeys() {
        return SCALAR_TYPES.keySet();
    }

    static Optional<SettingType> typeOf(String key) {
        return Optional.ofNullable(SCALAR_TYPES.get(key));
    }

    static boolean isStructured(String key) {
        return STRUCTURED_KEYS.contains(key);
    }

    /** Returns whether other settings are nested under the key. */
    static boolean isGroup(String key) {
        return SCALAR_TYPES.keySet().stream().anyMatch(knownKey -> knownKey.startsWith(key + "."))
                || STRUCTURED_KEYS.stream().anyMatch(knownKey -> knownKey.startsWith(key + "."));
    }

    /** Returns a "Did you mean" suffix for an unknown key, or "" if there is no good match. */
    static String suggestionFor(String unknownKey) {
        var normalizedKey =
                unknownKey.replaceAll("['\"]", "").replace('_', '-').toLowerCase(Locale.ROOT);
        var knownKeys =
                Stream.concat(SCALAR_TYPES.keySet().stream(), STRUCTURED_KEYS.stream()).toList();
        var suggestions =
                Spelling.closestMatch(normalizedKey, knownKeys)
                        .map(List::of)
                        .orElseGet(() -> keysWithSameLastSegment(normalizedKey, knownKeys));
        return suggestions.isEmpty() || suggestions.size() > MAX_SUGGESTIONS
                ? ""
                : suggestions.stream()
                        .map(key -> "belay." + key)
                        .collect(joining(" or ", ". Did you mean ", "?"));
    }

    private static List<String> keysWithSameLastSegment(
            String normalizedKey, List<String> knownKeys) {
        var lastSegment = normalizedKey.substring(normalizedKey.lastIndexOf('.') + 1);
        return knownKeys.stream().filter(key -> key.endsWith("." + lastSegment)).sorted().toList();
    }
}
