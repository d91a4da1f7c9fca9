package dev.belay.decision.image;

import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.ClusterImage;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.util.Collection;
import java.util.List;

/** Finds the VMs that refer to an image and thereby prevent its removal. */
public final class ImageDependents {
    private ImageDependents() {}

    public static List<VmName> of(ClusterImage image, Collection<Present> vms) {
        return vms.stream()
                .flatMap(state -> state.vm().specs())
                .filter(spec -> spec.files().anyMatch(image.reference()::equals))
                .map(VmSpec::name)
                .distinct()
                .toList();
    }
}
