package dev.belay.health;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;

/**
 * How a server reaches its own management controller ({@code belay.bmc}).
 *
 * @param address {@code local}, {@code off}, or a URL with the scheme ipmi or https (Redfish)
 * @param fingerprint of a Redfish certificate that the system does not trust, or empty
 * @param ignored the names of sensors that are not reported
 */
public record BmcAccount(
        String address,
        String user,
        Path passwordFile,
        String fingerprint,
        Set<String> ignored,
        Duration interval) {}
