package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Reads and validates the per-bridge network settings of a server. */
public final class BridgeSettings {
    private static final String UPLINKS_KEY = "belay.uplinks";
    private static final String GATEWAYS_KEY = "belay.gateways";

    /** Matches the interface names that the kernel allows. */
    private static final Pattern NIC_NAME = Pattern.compile("(?!\\.{1,2}$)[^/\\s:]{1,15}");

    private BridgeSettings() {}

    /**
     * Returns the configured client-facing NICs by bridge name. A bridge need not have an entry.
     */
    public static Map<String, String> uplinks(Config config) {
        return stringMap(config, UPLINKS_KEY);
    }

    /** Returns the configured gateways by bridge name. A bridge need not have an entry. */
    public static Map<String, String> gateways(Config config) {
        return stringMap(config, GATEWAYS_KEY);
    }

    private static Map<String, String> stringMap(Config config, String key) {
        return config.getObject(key).entrySet().stream()
                .collect(
                        Collectors.toUnmodifiableMap(
                                Map.Entry::getKey,
                                entry -> String.valueOf(entry.getValue().unwrapped())));
    }

    static void check(Config config, ConfigErrors errors) {
        checkPerBridgeSetting(
                config, UPLINKS_KEY, "a NIC name", NIC_NAME.asMatchPredicate(), errors);
        checkPerBridgeSetting(config, GATEWAYS_KEY, "an IPv4 address", HostAddress::isIpv4, errors);
    }

    private static void checkPerBridgeSetting(
            Config config,
            String key,
            String expected,
            Predicate<String> isValid,
            ConfigErrors errors) {
        if (!(config.getValue(key) instanceof ConfigObject bridges)) {
            errors.add(config, key, "must have the form { <bridge> = %s }".formatted(expected));
            return;
        }
        bridges.forEach((bridge, value) -> {
            if (!(value.unwrapped() instanceof String text && isValid.test(text))) {
                errors.add(
                        value.origin(),
                        "%s.%s: must be %s, not %s"
                                .formatted(
                                        key, bridge, expected, ConfigErrors.quote(value.render())));
            }
        });
    }
}
