package dev.belay.persistence.kryo;

import dev.belay.cluster.version.ClusterVersion;
import java.io.NotSerializableException;
import java.util.ArrayList;
import java.util.List;
import org.apache.pekko.actor.ExtendedActorSystem;
import org.apache.pekko.actor.typed.ActorRefResolver;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.serialization.SerializationExtension;
import org.apache.pekko.serialization.SerializationSetup;
import org.apache.pekko.serialization.SerializerDetails;
import org.apache.pekko.serialization.SerializerWithStringManifest;

/**
 * The Pekko serializer for Belay's events and messages. The setting {@code belay.kryo.types} lists
 * the {@link KryoTypes} classes that register the supported types.
 */
public final class KryoSerializer extends SerializerWithStringManifest {
    /** The serializer ID, which Pekko stores with each payload. It must never change. */
    public static final int IDENTIFIER = 770_001;

    private final TypeTable types;
    private final KryoCodec codec;

    /**
     * Creates the serializer from the actor system's configuration.
     *
     * @throws IllegalArgumentException if a class in {@code belay.kryo.types} cannot be
     *     instantiated, or if IDs, manifests or classes collide
     */
    public KryoSerializer(ExtendedActorSystem system) {
        types = TypeTable.of(loadTypeProviders(system));
        // Look up the resolver lazily, because the typed actor system does not exist yet.
        codec =
                new KryoCodec(
                        types,
                        () -> ActorRefResolver.get(Adapter.toTyped(system)),
                        system.dynamicAccess().classLoader(),
                        system.settings()
                                .setup()
                                .get(VersionSetup.class)
                                .map(VersionSetup::version)
                                .orElse(() -> ClusterVersion.NEWEST));
    }

    /**
     * Returns an actor system setup that binds all registered events, snapshots and messages to
     * this serializer.
     */
    public static SerializationSetup setup() {
        return SerializationSetup.create(system -> {
            var serializer = new KryoSerializer(system);
            var boundTypes = serializer.types.topLevelTypes();
            return List.of(SerializerDetails.create("belay-kryo", serializer, boundTypes));
        });
    }

    public static KryoCodec codec(ActorSystem<?> system) {
        var serializer =
                SerializationExtension.get(system).serializerByIdentity().apply(IDENTIFIER);
        return ((KryoSerializer) serializer).codec;
    }

    private static List<KryoTypes> loadTypeProviders(ExtendedActorSystem system) {
        var providers = new ArrayList<KryoTypes>();
        for (var className : system.settings().config().getStringList("belay.kryo.types")) {
            try {
                var providerClass =
                        Class.forName(className, true, system.dynamicAccess().classLoader());
                providers.add((KryoTypes) providerClass.getConstructor().newInstance());
            } catch (ReflectiveOperationException | ClassCastException e) {
                throw new IllegalArgumentException(
                        "Invalid entry '%s' in belay.kryo.types: must be a public class that implements KryoTypes"
                                .formatted(className),
                        e);
            }
        }
        return providers;
    }

    @Override
    public int identifier() {
        return IDENTIFIER;
    }

    @Override
    public String manifest(Object object) {
        return codec.manifest(object);
    }

    @Override
    public byte[] toBinary(Object object) {
        return codec.toBytes(object);
    }

    @Override
    public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
        return codec.fromBytes(bytes, manifest);
    }
}
