package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.Registration;
import dev.belay.cluster.version.ClusterVersion;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.pekko.actor.typed.ActorRef;

/**
 * A Kryo that tells the record serializers which components the current value has. It looks up
 * collections and actor references by interface, so that their implementation classes need no
 * registration.
 */
final class VersionedKryo extends Kryo {
    private static final List<Class<?>> INTERFACES =
            List.of(List.class, Set.class, Map.class, ActorRef.class);

    private final RecordFormats formats;
    private int layoutVersion = ClusterVersion.FIRST;

    VersionedKryo(RecordFormats formats) {
        this.formats = formats;
    }

    static RecordFormat formatOf(Kryo kryo, Class<?> type) {
        return ((VersionedKryo) kryo).formats.formatOf(type);
    }

    static int layoutVersionOf(Kryo kryo) {
        return ((VersionedKryo) kryo).layoutVersion;
    }

    /** Sets the {@link VersionRequirements.Result#layoutVersion} of the next value. */
    void setLayoutVersion(int version) {
        layoutVersion = version;
    }

    @Override
    @SuppressWarnings("rawtypes") // The overridden method has a raw parameter type.
    public Registration getRegistration(Class type) {
        for (var supertype : INTERFACES) {
            if (supertype.isAssignableFrom(type)) {
                return super.getRegistration(supertype);
            }
        }
        return super.getRegistration(type);
    }
}
