package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Action;
import dev.belay.lab.LabException;
import java.util.Set;

/** Faults of nodes that run in containers. */
record ContainerFaults(Docker docker, RemoteShell shell) {
    /** A container's name is this and its node's. */
    static final String NAME_PREFIX = "belay-";

    /** The faults that containers can have beside those that scripts make. */
    static final Set<FaultKind> DOCKER_FAULTS = Set.of(FaultKind.POWER_LOSS, FaultKind.REBOOTED, FaultKind.SERVER_FROZEN);

    /** Runs Docker's command, and returns what it printed. */
    interface Docker {
        String run(String... args);
    }

    /**
     * The fence agent may kill the container while the fault lasts. That ends the fault, too, and
     * nothing can reach the container to mend it.
     */
    Action inject(FaultKind kind, String vm, String node) {
        var container = NAME_PREFIX + node;
        return switch (kind) {
            case POWER_LOSS -> {
                docker.run("kill", container);
                yield () -> docker.run("start", container);
            }
            case REBOOTED -> {
                docker.run("stop", container);
                yield () -> docker.run("start", container);
            }
            case SERVER_FROZEN -> {
                docker.run("pause", container);
                yield undoIfInState("Paused", container, () -> docker.run("unpause", container));
            }
            default -> {
                try {
                    yield undoIfInState("Running", container, injectByScript(kind, vm, node));
                } catch (InjectionFailedException e) {
                    throw new InjectionFailedException(e, undoIfInState("Running", container, e.undo()));
                }
            }
        };
    }

    private Action injectByScript(FaultKind kind, String vm, String node) {
        return new MachineFaults(shell)
                .inject(kind, vm, node)
                .orElseThrow(
                        () -> new LabException(kind.label() + " is not supported in containers"));
    }

    private Action undoIfInState(String state, String container, Action undo) {
        return () -> {
            var output = docker.run("inspect", "--format", "{{.State." + state + "}}", container);
            if (output.strip().equals("true")) {
                undo.run();
            }
        };
    }
}
