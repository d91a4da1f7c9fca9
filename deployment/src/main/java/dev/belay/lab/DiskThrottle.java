package dev.belay.lab;

import dev.belay.os.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;

/**
 * Limits the writes of a lab node to its VM disk. The node's processes move to a control group
 * (version 1 or 2), which is named after their namespace and exists only as long as the limit.
 */
final class DiskThrottle {
    private static final int WRITES_PER_SECOND = 5;
    private static final Duration REMOVAL_TIMEOUT = Duration.ofSeconds(30);
    private static final String MEMBERS_FILE = "cgroup.procs";
    private static final Path V1_ROOT = Path.of("/sys/fs/cgroup/blkio");
    private static final boolean IS_V1 = Files.exists(V1_ROOT.resolve("tasks"));
    private static final Path ROOT = IS_V1 ? V1_ROOT : Path.of("/sys/fs/cgroup");

    private final LabHandle lab;
    private final String node;
    private final Path group;
    private final Path limitFile;
    private final Path previousGroupFile;

    DiskThrottle(LabHandle lab, String node) {
        this.lab = lab;
        this.node = node;
        this.group = ROOT.resolve(LabPlan.namespace(lab.name(), node));
        this.limitFile = group.resolve(IS_V1 ? "blkio.throttle.write_iops_device" : "io.max");
        this.previousGroupFile = lab.files(node).directory().resolve("previous-cgroup");
    }

    /** Limits the node's current processes and their future children. */
    void apply() {
        var device = Shell.run("mountpoint", "-d", lab.disks().mountPoint(node).toString()).strip();
        try {
            if (!IS_V1) {
                write(ROOT.resolve("cgroup.subtree_control"), "+io");
            }
            if (!Files.exists(group)) {
                Files.writeString(previousGroupFile, currentGroup());
                Files.createDirectory(group);
            }
            write(limitFile, device + (IS_V1 ? " " : " wiops=") + WRITES_PER_SECOND);
            // Repeat, because a process may fork before it is moved.
            var pids = new HashSet<String>();
            while (pids.addAll(pidsOutsideGroup())) {
                pids.forEach(pid -> tryMove(pid, group));
            }
            if (members().isEmpty() && !pidsOutsideGroup().isEmpty()) {
                throw new IOException("cannot move processes to " + group);
            }
        } catch (IOException e) {
            throw new LabException(
                    "a slow disk requires writable control groups with I/O throttling: " + e, e);
        }
    }

    private List<String> members() throws IOException {
        return Files.readAllLines(group.resolve(MEMBERS_FILE));
    }

    private List<String> pidsOutsideGroup() throws IOException {
        var processes = lab.processes(node).listProcesses();
        var members = members();
        return processes.stream()
                .map(process -> Long.toString(process.pid()))
                .filter(pid -> !members.contains(pid))
                .toList();
    }

    /** Returns the node's control group, relative to the root. */
    private String currentGroup() throws IOException {
        var pid = lab.jvmPid(node).map(String::valueOf).orElse("self");
        return Files.readAllLines(Path.of("/proc", pid, "cgroup")).stream()
                .map(line -> line.split(":", 3))
                .filter(fields -> fields[1].equals(IS_V1 ? "blkio" : ""))
                .map(fields -> fields[2].substring(1))
                .findFirst()
                .orElse("");
    }

    /** Removes the limit, if any, and returns the processes to their previous control group. */
    void remove() {
        if (Files.exists(group) && !Await.until(REMOVAL_TIMEOUT, 20, this::tryRemove)) {
            throw new LabException("cannot remove the control group " + group);
        }
    }

    private boolean tryRemove() {
        try {
            // Lift the limit first, because a killed process stays until its writes complete.
            if (Files.exists(limitFile)) {
                for (var limit : Files.readAllLines(limitFile)) {
                    write(limitFile, limit.split(" ", 2)[0] + (IS_V1 ? " 0" : " wiops=max"));
                }
            }
            var previous =
                    Files.exists(previousGroupFile) ? Files.readString(previousGroupFile) : "";
            for (var pid : members()) {
                // systemd deletes the group of a closed session once it is empty.
                if (!tryMove(pid, ROOT.resolve(previous))) {
                    tryMove(pid, ROOT);
                }
            }
            Files.delete(group);
            Files.deleteIfExists(previousGroupFile);
            return true;
        } catch (IOException _) {
            return !Files.exists(group);
        }
    }

    /** Removes all limits of a lab, even if the lab's files are gone. */
    static void removeAll(LabHandle lab) {
        var groups = ROOT.toFile().list();
        for (var name : groups == null ? List.<String>of() : List.of(groups)) {
            var node = name.substring(name.lastIndexOf('-') + 1);
            if (name.equals(LabPlan.namespace(lab.name(), node))) {
                new DiskThrottle(lab, node).remove();
            }
        }
    }

    /** Returns false if the process or the group no longer exists. */
    private static boolean tryMove(String pid, Path target) {
        try {
            write(target.resolve(MEMBERS_FILE), pid);
            return true;
        } catch (IOException _) {
            return false;
        }
    }

    private static void write(Path file, String text) throws IOException {
        Files.writeString(file, text, StandardOpenOption.WRITE);
    }
}
