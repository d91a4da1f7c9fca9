package dev.belay.config;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Set;

/** Settings of which each may be right by itself, and not together with others. */
record SettingConstraints(Config config, ConfigErrors mistakes) {
    /** Within it a storage daemon is asked four times. */
    private static final Duration SHORTEST_SILENCE = Duration.ofMillis(40);

    /** What nodes make in their data folder. */
    private static final Set<String> TAKEN =
            Set.of("journal", "epochs", "proofs", "legs", "ephemeral", "trial", "tunnel");

    private static final List<String> PORTS =
            List.of(
                    "belay.cluster.port",
                    "belay.cluster.lifeline-port",
                    "belay.cluster.replica-lifeline-port",
                    "belay.journal.port");

    void check() {
        List.<Runnable>of(
                        this::voters,
                        this::disks,
                        this::ports,
                        this::leases,
                        this::elections,
                        this::silences,
                        this::checkpoints,
                        () -> MailAccount.check(config, mistakes))
                .forEach(SettingConstraints::tried);
    }

    /** What has no value that can be compared is wrong by itself, which is said already. */
    private static void tried(Runnable check) {
        try {
            check.run();
        } catch (ConfigException _) {
            // See above.
        }
    }

    private void voters() {
        var key = "belay.cluster.voters";
        if (Set.of("3", "5").contains(config.getString(key))
                && !config.getList("belay.cluster.nodes").isEmpty()) {
            mistakes.add(
                    config,
                    key,
                    "applies only to clusters created with belay init. In this cluster, belay.cluster.nodes defines the voters. Remove the setting");
        }
    }

    private void disks() {
        var key = "belay.node.disks-dir";
        var configured = config.getString(key);
        if (configured.isEmpty()) {
            return;
        }
        var disks = Path.of(configured);
        var data = Path.of(config.getString("belay.node.data-dir")).toAbsolutePath().normalize();
        if (!disks.isAbsolute()) {
            mistakes.add(
                    config, key, "must be an absolute path, not " + ConfigErrors.shown(configured));
        } else if (data.startsWith(disks.normalize())) {
            mistakes.add(
                    config,
                    key,
                    "must be a dedicated directory on another disk, but %s contains the node's data (belay.node.data-dir is %s). Remove disks-dir to keep everything on one disk"
                            .formatted(disks.normalize(), data));
        } else if (disks.normalize().startsWith(data)
                && TAKEN.contains(data.relativize(disks.normalize()).getName(0).toString())) {
            mistakes.add(
                    config,
                    key,
                    "must be a dedicated directory, but the node stores other data in %s"
                            .formatted(disks.normalize()));
        }
    }

    /** All are on the node's cluster address. */
    private void ports() {
        var taken = new HashMap<Integer, String>();
        for (var key : PORTS) {
            var other = taken.putIfAbsent(config.getInt(key), key);
            if (other != null) {
                mistakes.add(
                        config,
                        key,
                        "port %d is already used by %s. Choose another port, the same on all nodes"
                                .formatted(config.getInt(key), other));
            }
        }
    }

    private void leases() {
        for (var key : List.of("belay.lease.renew-interval", "belay.lease.kill-budget")) {
            var lease = time("belay.lease.duration");
            if (time(key).compareTo(lease) >= 0) {
                mistakes.add(
                        config,
                        key,
                        "%d ms must be less than belay.lease.duration (%d ms)"
                                .formatted(time(key).toMillis(), lease.toMillis()));
            }
        }
    }

    private void elections() {
        var shortest = time("belay.journal.election-timeout-min");
        var longest = time("belay.journal.election-timeout-max");
        if (shortest.compareTo(longest) >= 0) {
            mistakes.add(
                    config,
                    "belay.journal.election-timeout-min",
                    "%d ms must be less than belay.journal.election-timeout-max (%d ms)"
                            .formatted(shortest.toMillis(), longest.toMillis()));
        }
    }

    /**
     * Two that run a VM in lockstep live by each other's word for the length of a lease, and must
     * notice that there is none well before that is over.
     */
    private void silences() {
        var lease = time("belay.lease.duration");
        var silence = time("belay.lockstep.silence");
        if (!silence.isPositive() || silence.multipliedBy(2).compareTo(lease) > 0) {
            mistakes.add(
                    config,
                    "belay.lockstep.silence",
                    "%d ms is out of range; must be between 1 ms and half of belay.lease.duration, which is %d ms"
                            .formatted(silence.toMillis(), lease.toMillis()));
        }
        var ofMirrors = time("belay.mirror.silence");
        if (ofMirrors.compareTo(SHORTEST_SILENCE) < 0) {
            mistakes.add(
                    config,
                    "belay.mirror.silence",
                    "must be at least %d ms, not %d ms"
                            .formatted(SHORTEST_SILENCE.toMillis(), ofMirrors.toMillis()));
        }
    }

    private void checkpoints() {
        var shortest = time("belay.lockstep.checkpoint-delay-min");
        var longest = time("belay.lockstep.checkpoint-delay-max");
        if (!shortest.isPositive() || shortest.compareTo(longest) > 0) {
            mistakes.add(
                    config,
                    "belay.lockstep.checkpoint-delay-min",
                    "%d ms is out of range; must be between 1 ms and belay.lockstep.checkpoint-delay-max (%d ms)"
                            .formatted(shortest.toMillis(), longest.toMillis()));
        }
    }

    private Duration time(String key) {
        KnownKeys.form(key.substring("belay.".length()))
                .flatMap(form -> form.fault(config.getString(key)))
                .ifPresent(fault -> {
                    throw new ConfigException.BadValue(key, fault);
                });
        return config.getDuration(key);
    }
}
