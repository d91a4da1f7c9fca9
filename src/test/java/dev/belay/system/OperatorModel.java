package dev.belay.system;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;

/** What an operator expects of a cluster. A VM's data is one word, which its guest has written. */
final class OperatorModel {
    /** A VM, whatever its name. */
    static final class Machine {
        final String address;
        final Map<String, String> dataBySnapshot = new LinkedHashMap<>();
        final Map<String, String> dataByBackup = new LinkedHashMap<>();

        /** By the name of a snapshot, or the directory of a backup. */
        final Map<String, Integer> addedDisksBySource = new LinkedHashMap<>();

        String name;
        String data = "";
        String description = "";
        boolean isRunning;
        long lastEpoch;
        int addedDisks;
        int addedNics;

        /** False between a revert or restore and the next start. */
        boolean hasDisks;

        Machine(String name, String address) {
            this.name = name;
            this.address = address;
        }
    }

    /** There are few names, so that they are reused. */
    private static final List<String> NAMES = List.of("web", "web-old", "db");

    final List<Machine> existing = new ArrayList<>();

    private final Random random;

    OperatorModel(Random random) {
        this.random = random;
    }

    <T> T pick(Collection<T> choices) {
        return List.copyOf(choices).get(random.nextInt(choices.size()));
    }

    List<String> freeNames() {
        return NAMES.stream()
                .filter(name -> existing.stream().noneMatch(vm -> vm.name.equals(name)))
                .toList();
    }
}
