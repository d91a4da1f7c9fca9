package dev.belay.health;

import dev.belay.os.Tool;
import dev.belay.server.Sensor;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** Runs as root in the emulated host. It prints what the sensors report after each step. */
final class RaidAndBondScenario {
    private RaidAndBondScenario() {}

    public static void main(String[] args) {
        var raid = new RaidSensor(Path.of("/"), List.of(Path.of("/srv/belay")));
        step(
                raid,
                """
                for n in 0 1 2; do truncate -s 64M /tmp/$n; losetup /dev/loop$n /tmp/$n; done
                mdadm --create /dev/md0 --run --assume-clean --bitmap=none --level 1 --raid-devices 2 /dev/loop0 /dev/loop1
                mkfs.ext4 -q /dev/md0; mount /dev/md0 /srv; mkdir /srv/belay\
                """);
        step(raid, "mdadm /dev/md0 --fail /dev/loop1");
        step(
                raid,
                """
                echo 1 >/sys/block/md0/md/sync_speed_min; echo 1 >/sys/block/md0/md/sync_speed_max
                mdadm /dev/md0 --remove /dev/loop1 --add /dev/loop2
                until grep -q recovery /proc/mdstat; do sleep 0.1; done\
                """);
        step(
                raid,
                "echo 1000000 >/sys/block/md0/md/sync_speed_max; until grep -q UU /proc/mdstat; do sleep 0.1; done");

        var bond = new BondSensor(Path.of("/"));
        var awaitState =
                "until grep -qx %s /sys/class/net/%s/bonding_slave/mii_status; do sleep 0.1; done";
        step(
                bond,
                """
                ip link add bond1 type bond mode active-backup miimon 100
                for n in a b; do ip link add nic$n type veth peer port$n; ip link set port$n up; ip link set nic$n master bond1; done
                ip link set bond1 up
                """
                        + awaitState.formatted("up", "nica")
                        + "; "
                        + awaitState.formatted("up", "nicb"));
        step(bond, "ip link set porta down; " + awaitState.formatted("down", "nica"));
        step(bond, "ip link set porta up; " + awaitState.formatted("up", "nica"));
        step(bond, "ip link delete nicb");
        System.out.println("finished");
    }

    private static void step(Sensor sensor, String script) {
        var result =
                Tool.run(
                        Duration.ofMinutes(2),
                        List.of("bash", "-ec", "PATH=/usr/sbin:/usr/bin\n" + script));
        System.out.println(
                result.isSuccess()
                        ? "reported: " + sensor.poll()
                        : "reported: " + result.errorMessage());
    }
}
