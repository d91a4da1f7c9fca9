package dev.belay.chaos;

import dev.belay.chaos.TestedCluster.Mending;
import dev.belay.lab.LabException;
import java.util.Set;

/** Faults of nodes that run in containers. */
record ContainerFaults(Docker docker, Reach reach) {
    /** A container's name is this and its node's. */
    static final String PREFIX = "belay-";

    /** The faults that containers can have beside those that scripts make. */
    static final Set<FaultKind> OWN = Set.of(FaultKind.POWER, FaultKind.REBOOTED, FaultKind.FROZEN);

    /** Runs Docker's command, and returns what it printed. */
    interface Docker {
        String run(String... words);
    }

    /**
     * The fence agent may kill the container while the fault lasts. That ends the fault, too, and
     * nothing can reach the container to mend it.
     */
    Mending begin(FaultKind kind, String vm, String node) {
        var container = PREFIX + node;
        return switch (kind) {
            case POWER -> {
                docker.run("kill", container);
                yield () -> docker.run("start", container);
            }
            case REBOOTED -> {
                docker.run("stop", container);
                yield () -> docker.run("start", container);
            }
            case FROZEN -> {
                docker.run("pause", container);
                yield onlyIf("Paused", container, () -> docker.run("unpause", container));
            }
            default -> {
                try {
                    yield onlyIf("Running", container, byScript(kind, vm, node));
                } catch (NotDone e) {
                    throw new NotDone(e, onlyIf("Running", container, e.undoing()));
                }
            }
        };
    }

    private Mending byScript(FaultKind kind, String vm, String node) {
        return new MachineFaults(reach)
                .begin(kind, vm, node)
                .orElseThrow(
                        () -> new LabException(kind.word() + " is not supported in containers"));
    }

    private Mending onlyIf(String state, String container, Mending mending) {
        return () -> {
            var answer = docker.run("inspect", "--format", "{{.State." + state + "}}", container);
            if (answer.strip().equals("true")) {
                mending.mend();
            }
        };
    }
}
