package dev.belay.importer;

import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.VmMetadataReader;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The result of translating another hypervisor's VM into a Belay specification.
 *
 * @param spec the specification; it has no image paths yet, and no disks for UEFI variables or TPM
 *     state. A disk of unknown size has size 0.
 * @param sourceDisks the source of each disk in {@code spec}, in the same order
 * @param summary short lines that compare the original hardware with the new hardware
 * @param warnings messages about possible problems and about settings that are not imported
 */
public record VmMapping(
        VmSpec spec,
        List<ForeignVm.Disk> sourceDisks,
        List<String> summary,
        List<String> warnings) {
    private static final int MAX_NAME_LENGTH = 40;

    public VmMapping {
        sourceDisks = List.copyOf(sourceDisks);
        summary = List.copyOf(summary);
        warnings = List.copyOf(warnings);
    }

    public static VmMapping of(ForeignVm vm, ImportOptions options, Set<String> bridges) {
        return ofAll(List.of(vm), options, bridges).getFirst();
    }

    /**
     * Maps VMs that are imported together. The results are in the same order as the VMs.
     *
     * @param bridges the bridges that exist on the server
     * @throws ImportException if a VM exceeds a limit, or if command-line flags are wrong or
     *     missing
     */
    public static List<VmMapping> ofAll(
            List<ForeignVm> vms, ImportOptions options, Set<String> bridges) {
        // Report exceeded limits first, because no flag can fix them.
        vms.forEach(HardwareMapper::checkLimits);
        var networkMapper = new NetworkMapper(options.networks(), bridges);
        var usedNetworks =
                vms.stream()
                        .flatMap(vm -> vm.nics().stream())
                        .map(ForeignVm.Nic::network)
                        .distinct()
                        .toList();
        networkMapper.rejectUnknownSourceNetworks(usedNetworks);
        var names =
                IntStream.range(0, vms.size()).mapToObj(i -> chooseName(vms, i, options)).toList();
        var problems = new ArrayList<String>();
        var missingFlags = new ArrayList<String>();
        if (names.stream().anyMatch(Optional::isEmpty)) {
            problems.add("The description gives no usable name.");
            missingFlags.add("--name NAME");
        }
        if (options.guestOs().isEmpty() && vms.stream().anyMatch(vm -> vm.guestOs().isEmpty())) {
            problems.add("The description does not say whether the guest runs Linux or Windows.");
            missingFlags.add("--system linux|windows");
        }
        var unmappedNetworks =
                usedNetworks.stream()
                        .filter(network -> networkMapper.targetFor(network).isEmpty())
                        .toList();
        if (!unmappedNetworks.isEmpty()) {
            problems.add(networkMapper.describeUnmapped(unmappedNetworks));
            missingFlags.add(networkMapper.suggestFlags(unmappedNetworks));
        }
        if (!problems.isEmpty()) {
            throw new ImportException(
                    String.join(" ", problems), "Add: " + String.join(" ", missingFlags));
        }
        var mappings = new ArrayList<VmMapping>();
        var usedNames = new HashSet<VmName>();
        for (int i = 0; i < vms.size(); i++) {
            var vm = vms.get(i);
            var name = names.get(i).orElseThrow();
            if (!usedNames.add(name)) {
                throw new ImportException(
                        "Two VMs would both be named '%s'.".formatted(name),
                        "Give them names that differ in their first %d characters, including any --name prefix."
                                .formatted(MAX_NAME_LENGTH));
            }
            var guestOs = options.guestOs().or(vm::guestOs).orElseThrow();
            var mapping = new HardwareMapper(vm, name, guestOs, networkMapper).map();
            // Each VM depends on all VMs with a lower start order. If there are too many to list,
            // drop the earliest. The VM still waits for those indirectly, as long as a listed VM
            // depends on them.
            var earlierVms =
                    IntStream.range(0, i)
                            .filter(j -> vms.get(j).startOrder() < vm.startOrder())
                            .mapToObj(j -> names.get(j).orElseThrow())
                            .toList();
            var dependencies =
                    earlierVms.subList(
                            Math.max(0, earlierVms.size() - VmMetadataReader.MAX_LIST_ENTRIES),
                            earlierVms.size());
            mappings.add(
                    new VmMapping(
                            mapping.spec().withStartAfter(dependencies),
                            mapping.sourceDisks(),
                            mapping.summary(),
                            mapping.warnings()));
        }
        return List.copyOf(mappings);
    }

    private static Optional<VmName> chooseName(
            List<ForeignVm> vms, int index, ImportOptions options) {
        var sourceName = slugify(vms.get(index).name().orElse(""));
        if (options.name().isEmpty()) {
            return toVmName(sourceName);
        }
        var requestedName = options.name().get();
        var name =
                requestedName.matches("[a-z][a-z0-9-]{0,39}")
                        ? requestedName
                        : slugify(requestedName);
        if (name.isEmpty()) {
            throw new ImportException(
                    "--name %s is invalid.".formatted(DescriptionValues.quote(requestedName)),
                    "Use 1 to 40 characters (a-z, 0-9 or '-'), starting with a letter.");
        }
        return toVmName(
                vms.size() == 1
                        ? name
                        : slugify(
                                name
                                        + "-"
                                        + DescriptionValues.firstNonEmpty(
                                                sourceName, String.valueOf(index + 1))));
    }

    public static Optional<VmName> closestValidName(String text) {
        return toVmName(slugify(text));
    }

    /** Converts text to lowercase ASCII words that are joined by hyphens. */
    private static String slugify(String text) {
        return Normalizer.normalize(
                        DescriptionValues.truncate(text, 200).replace("ß", "ss"),
                        Normalizer.Form.NFD)
                .replaceAll("\\p{M}", "")
                .toLowerCase(Locale.ROOT)
                .replaceAll("[^a-z0-9]+", "-")
                .replaceAll("^-|-$", "");
    }

    private static Optional<VmName> toVmName(String slug) {
        if (slug.isEmpty()) {
            return Optional.empty();
        }
        var name = Character.isDigit(slug.charAt(0)) ? "vm-" + slug : slug;
        return Optional.of(
                new VmName(
                        name.length() <= MAX_NAME_LENGTH
                                ? name
                                : name.substring(0, MAX_NAME_LENGTH).replaceAll("-$", "")));
    }
}
