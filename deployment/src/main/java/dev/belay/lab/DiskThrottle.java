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
 * Limits a lab node's access to its VM disk. The node's processes move to a control group (version
 * 1 or 2), which is named after their namespace and exists only as long as the limit.
 */
final class DiskThrottle {
    enum Limit {
        SLOW_WRITES("write_iops_device", "wiops", 5),
        /** A sector then takes minutes, and a page half an hour. */
        BLOCKED_READS("read_bps_device", "rbps", 2);

        private final String fileName;
        private final String prefix;
        private final int perSecond;

        Limit(String v1Name, String v2Name, int perSecond) {
            this.fileName = IS_V1 ? "blkio.throttle." + v1Name : "io.max";
            this.prefix = IS_V1 ? " " : " " + v2Name + "=";
            this.perSecond = perSecond;
        }
    }

    private static final Duration REMOVAL_TIMEOUT = Duration.ofSeconds(30);
    private static final String MEMBERS_FILE = "cgroup.procs";
    private static final Path V1_ROOT = Path.of("/sys/fs/cgroup/blkio");
    private static final boolean IS_V1 = Files.exists(V1_ROOT.resolve("tasks"));
    private static final Path ROOT = IS_V1 ? V1_ROOT : Path.of("/sys/fs/cgroup");

    private final LabHandle lab;
    private final String node;
    private final Path group;

    private final Path previousGroupFile;

    DiskThrottle(LabHandle lab, String node) {
        this.lab = lab;
        this.node = node;
        this.group = ROOT.resolve(LabPlan.namespace(lab.name(), node));

        this.previousGroupFile = lab.files(node).directory().resolve("previous-cgroup");
    }

    /** Returns false in a container, for example, whose control groups are read-only. */
    static boolean isAvailable() {
        return Files.isWritable(ROOT.resolve(MEMBERS_FILE));
    }

    /** Limits the node's current processes and their future children. */
    void apply(Limit limit) {
        var device = Shell.run("mountpoint", "-d", lab.disks().mountPoint(node).toString()).strip();
        try {
            if (!IS_V1) {
                write(ROOT.resolve("cgroup.subtree_control"), "+io");
            }
            if (!Files.exists(group)) {
                Files.writeString(previousGroupFile, currentGroup());
                Files.createDirectory(group);
            }
            write(group.resolve(limit.fileName), device + limit.prefix + limit.perSecond);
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
                    "a slow or hung disk requires writable control groups with I/O throttling: "
                            + e,
                    e);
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
            // Lift the limit first, because a killed process stays until its requests complete.
            liftAll();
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

    void liftLimits() {
        try {
            liftAll();
        } catch (IOException e) {
            throw new LabException("cannot lift the limits of the control group " + group, e);
        }
    }

    private void liftAll() throws IOException {
        for (var limit : Limit.values()) {
            lift(limit);
        }
    }

    private void lift(Limit limit) throws IOException {
        var file = group.resolve(limit.fileName);
        for (var line : Files.exists(file) ? Files.readAllLines(file) : List.<String>of()) {
            write(file, line.split(" ", 2)[0] + limit.prefix + (IS_V1 ? "0" : "max"));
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
