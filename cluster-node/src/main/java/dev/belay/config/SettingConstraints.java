package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Set;

/** Checks that the settings are consistent with each other. */
record SettingConstraints(Config config, ConfigErrors errors) {
    /**
     * A disk mirror is polled four times per heartbeat timeout, so this minimum keeps the polls at
     * least 10 ms apart.
     */
    private static final Duration MIN_MIRROR_HEARTBEAT_TIMEOUT = Duration.ofMillis(40);

    /**
     * Subdirectories of the data directory that must not contain the disks directory, because the
     * node may use them itself. Disk copies are stored in "legs".
     */
    private static final Set<String> RESERVED_DIRECTORIES =
            Set.of("journal", "epochs", "proofs", "legs", "ephemeral", "trial", "tunnel");

    /** The "lifeline" ports are used for liveness checks. */
    private static final List<String> PORT_KEYS =
            List.of(
                    "belay.cluster.port",
                    "belay.cluster.lifeline-port",
                    "belay.cluster.replica-lifeline-port",
                    "belay.journal.port");

    void check() {
        List.<Runnable>of(
                        this::checkVoters,
                        this::checkDisksDir,
                        this::checkPorts,
                        this::checkLease,
                        this::checkElectionTimeouts,
                        this::checkHeartbeatTimeouts,
                        this::checkCheckpointDelays,
                        () -> MailAccount.checkConsistency(config, errors),
                        () -> BmcSettings.checkConsistency(config, errors))
                .forEach(SettingConstraints::runIgnoringInvalidValues);
    }

    private static void runIgnoringInvalidValues(Runnable check) {
        try {
            check.run();
        } catch (ConfigException _) {
            // Skip this check, because one of its settings is invalid. KeyCheck reports that
            // setting.
        }
    }

    private void checkVoters() {
        var key = "belay.cluster.voters";
        if (Set.of("3", "5").contains(config.getString(key))
                && !config.getList("belay.cluster.nodes").isEmpty()) {
            errors.add(
                    config,
                    key,
                    "applies only to clusters created with belay init. In this cluster, belay.cluster.nodes defines the voters. Remove the setting");
        }
    }

    private void checkDisksDir() {
        var key = "belay.node.disks-dir";
        var configuredPath = config.getString(key);
        if (configuredPath.isEmpty()) {
            return;
        }
        var disksDir = Path.of(configuredPath);
        var dataDir = Path.of(config.getString("belay.node.data-dir")).toAbsolutePath().normalize();
        if (!disksDir.isAbsolute()) {
            errors.add(
                    config,
                    key,
                    "must be an absolute path, not " + ConfigErrors.quote(configuredPath));
        } else if (dataDir.startsWith(disksDir.normalize())) {
            errors.add(
                    config,
                    key,
                    "must be a dedicated directory on another disk, but %s contains the node's data (belay.node.data-dir is %s). Remove disks-dir to keep everything on one disk"
                            .formatted(disksDir.normalize(), dataDir));
        } else if (disksDir.normalize().startsWith(dataDir)
                && RESERVED_DIRECTORIES.contains(
                        dataDir.relativize(disksDir.normalize()).getName(0).toString())) {
            errors.add(
                    config,
                    key,
                    "must be a dedicated directory, but the node stores other data in %s"
                            .formatted(disksDir.normalize()));
        }
    }

    /** Checks that the ports differ, since all are bound to the node's cluster address. */
    private void checkPorts() {
        var keysByPort = new HashMap<Integer, String>();
        for (var key : PORT_KEYS) {
            var conflictingKey = keysByPort.putIfAbsent(config.getInt(key), key);
            if (conflictingKey != null) {
                errors.add(
                        config,
                        key,
                        "port %d is already used by %s. Choose another port, the same on all nodes"
                                .formatted(config.getInt(key), conflictingKey));
            }
        }
    }

    private void checkLease() {
        for (var key : List.of("belay.lease.renew-interval", "belay.lease.kill-budget")) {
            var leaseDuration = validatedDuration("belay.lease.duration");
            if (validatedDuration(key).compareTo(leaseDuration) >= 0) {
                errors.add(
                        config,
                        key,
                        "%d ms must be less than belay.lease.duration (%d ms)"
                                .formatted(
                                        validatedDuration(key).toMillis(),
                                        leaseDuration.toMillis()));
            }
        }
    }

    private void checkElectionTimeouts() {
        var min = validatedDuration("belay.journal.election-timeout-min");
        var max = validatedDuration("belay.journal.election-timeout-max");
        if (min.compareTo(max) >= 0) {
            errors.add(
                    config,
                    "belay.journal.election-timeout-min",
                    "%d ms must be less than belay.journal.election-timeout-max (%d ms)"
                            .formatted(min.toMillis(), max.toMillis()));
        }
    }

    /**
     * Checks the heartbeat timeouts, which the configuration calls "silence". A lockstep replica
     * permits its peer to run for only one lease duration at a time. The lockstep timeout must be
     * well below that duration, so that a lost replica is detected before the permission expires.
     */
    private void checkHeartbeatTimeouts() {
        var leaseDuration = validatedDuration("belay.lease.duration");
        var lockstepTimeout = validatedDuration("belay.lockstep.silence");
        if (!lockstepTimeout.isPositive()
                || lockstepTimeout.multipliedBy(2).compareTo(leaseDuration) > 0) {
            errors.add(
                    config,
                    "belay.lockstep.silence",
                    "%d ms is out of range; must be between 1 ms and half of belay.lease.duration, which is %d ms"
                            .formatted(lockstepTimeout.toMillis(), leaseDuration.toMillis()));
        }
        var mirrorTimeout = validatedDuration("belay.mirror.silence");
        if (mirrorTimeout.compareTo(MIN_MIRROR_HEARTBEAT_TIMEOUT) < 0) {
            errors.add(
                    config,
                    "belay.mirror.silence",
                    "must be at least %d ms, not %d ms"
                            .formatted(
                                    MIN_MIRROR_HEARTBEAT_TIMEOUT.toMillis(),
                                    mirrorTimeout.toMillis()));
        }
    }

    private void checkCheckpointDelays() {
        var min = validatedDuration("belay.lockstep.checkpoint-delay-min");
        var max = validatedDuration("belay.lockstep.checkpoint-delay-max");
        if (!min.isPositive() || min.compareTo(max) > 0) {
            errors.add(
                    config,
                    "belay.lockstep.checkpoint-delay-min",
                    "%d ms is out of range; must be between 1 ms and belay.lockstep.checkpoint-delay-max (%d ms)"
                            .formatted(min.toMillis(), max.toMillis()));
        }
    }

    private Duration validatedDuration(String key) {
        KnownKeys.typeOf(key.substring("belay.".length()))
                .flatMap(type -> type.findError(config.getString(key)))
                .ifPresent(error -> {
                    throw new ConfigException.BadValue(key, error);
                });
        return config.getDuration(key);
    }
}
