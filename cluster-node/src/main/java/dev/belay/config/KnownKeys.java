package dev.belay.config;

import dev.belay.input.Spelling;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * All settings of {@code belay { }}, without that word in front, and what each may be. They are
 * those of belay-defaults.conf, which says what they mean.
 */
final class KnownKeys {
    /** These have keys that an operator chooses, or are lists; each is read where it is used. */
    private static final Set<String> STRUCTURED =
            Set.of("cluster.nodes", "uplinks", "gateways", "fencing.agents", "kryo.types");

    private static final int MOST_SIMILAR = 3;

    private static final Map<String, SettingType> SINGLE = new LinkedHashMap<>();

    static {
        all(SettingType.any(), "node.name", "node.data-dir", "node.disks-dir", "node.run-dir");
        all(SettingType.any(), "node.boot-id", "lockstep.proofs");
        all(SettingType.any(), "http.token-file", "http.certificate", "http.certificate-key");
        all(SettingType.any(), "alerts.command");
        all(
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
        all(SettingType.webAddress(), "alerts.webhook", "alerts.heartbeat-url");
        all(SettingType.mailAddresses(), "alerts.mail.to", "alerts.mail.from");
        all(HostAddress::faultOfMailServer, "alerts.mail.server");
        all(SettingType.portOrAny(), "alerts.mail.port");
        all(SettingType.oneOf("starttls", "on", "off"), "alerts.mail.tls");
        all(SettingType.any(), "alerts.mail.user", "alerts.mail.password-file");
        all(SettingType.any(), "qemu.system", "qemu.storage-daemon", "qemu.img", "qemu.leash");
        all(SettingType.small("(kvm|tcg)(:(kvm|tcg))*"), "qemu.accel");
        all(SettingType.small("pc|q35"), "qemu.machine");
        all(SettingType.small("host|max|qemu64"), "qemu.cpu");
        all(HostAddress::faultOfEndpoint, "http.address");
        all(SettingType.portOrAny(), "http.port");
        all(
                SettingType.port(),
                "cluster.port",
                "cluster.lifeline-port",
                "cluster.replica-lifeline-port");
        all(SettingType.port(), "journal.port", "detour.port", "cluster.join-port", "tunnel.port");
        all(SettingType.any(), "tunnel.program");
        all(SettingType.onOrOff(), "tunnel.encrypt", "http.remote");
        all(SettingType.oneOf("3", "5", "0"), "cluster.voters");
        all(new Mebibytes(), "server.memory-mib");
        all(new WholeNumber(0, Integer.MAX_VALUE), "server.starts-at-once");
        all(SettingType.onOrOff(), "detour.allowed", "lease.change-terms", "qemu.confine");
        all(SettingType.oneOf("prove", "trust"), "lockstep.preflight");
        all(DurationSetting.ofHours(), "calm.cool-down");
        all(
                DurationSetting.ofSeconds(),
                "calm.freeze-window",
                "detour.trust-after",
                "lease.duration");
        all(DurationSetting.ofSeconds(), "membership.confirm-refused", "membership.absent");
        all(DurationSetting.ofMillis(100), "cluster.look-before-founding", "cluster.version-after");
        all(DurationSetting.ofMillis(100).orOff(), "fencing.after-silence");
        all(
                DurationSetting.ofMillis(10),
                "journal.election-timeout-min",
                "journal.election-timeout-max");
        all(
                DurationSetting.ofMillis(10),
                "lease.renew-interval",
                "lease.kill-budget",
                "lease.margin");
        all(
                DurationSetting.ofMillis(10),
                "membership.confirm-silent",
                "mirror.silence",
                "lockstep.silence");
        all(DurationSetting.ofMillis(10), "lockstep.checkpoint-delay", "lockstep.latency-budget");
        all(
                DurationSetting.ofMillis(10),
                "lockstep.checkpoint-delay-min",
                "lockstep.checkpoint-delay-max");
    }

    private KnownKeys() {}

    private static void all(SettingType form, String... keys) {
        for (var key : keys) {
            SINGLE.put(key, form);
        }
    }

    /** The settings that have a single value. */
    static Set<String> single() {
        return SINGLE.keySet();
    }

    static Optional<SettingType> form(String key) {
        return Optional.ofNullable(SINGLE.get(key));
    }

    static boolean isStructured(String key) {
        return STRUCTURED.contains(key);
    }

    /** Whether others are below it. */
    static boolean isGroup(String key) {
        return SINGLE.keySet().stream().anyMatch(one -> one.startsWith(key + "."))
                || STRUCTURED.stream().anyMatch(one -> one.startsWith(key + "."));
    }

    /** What was meant by a key that there is not; empty: that cannot be guessed. */
    static String meant(String wrong) {
        var typed = wrong.replaceAll("['\"]", "").replace('_', '-').toLowerCase(Locale.ROOT);
        var all =
                java.util.stream.Stream.concat(SINGLE.keySet().stream(), STRUCTURED.stream())
                        .toList();
        var similar =
                Spelling.nearest(typed, all)
                        .map(List::of)
                        .orElseGet(() -> withLastWord(typed, all));
        return similar.isEmpty() || similar.size() > MOST_SIMILAR
                ? ""
                : similar.stream()
                        .map(key -> "belay." + key)
                        .collect(Collectors.joining(" or ", ". Did you mean ", "?"));
    }

    private static List<String> withLastWord(String typed, List<String> all) {
        var last = typed.substring(typed.lastIndexOf('.') + 1);
        return all.stream().filter(key -> key.endsWith("." + last)).sorted().toList();
    }
}
