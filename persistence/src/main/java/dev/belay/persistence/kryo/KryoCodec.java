package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import com.esotericsoftware.kryo.util.Pool;
import dev.belay.cluster.version.ClusterVersion;
import java.io.NotSerializableException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRefResolver;

/**
 * Serializes and deserializes a fixed set of types. This class is thread-safe and needs no actor
 * system.
 */
public final class KryoCodec {
    private static final int INITIAL_BUFFER_BYTES = 512;
    private static final int MAX_BUFFER_BYTES = 16 << 20;
    private static final int POOL_SIZE = 16;

    private final TypeTable types;
    private final KryoFactory factory;
    private final IntSupplier clusterVersion;

    /**
     * Holds one pool per combination of legacy formats. A legacy format replaces some of a Kryo
     * instance's serializers, so an instance can serve only one combination.
     */
    private final Map<List<LegacyFormat<?>>, Pool<VersionedKryo>> kryoPools =
            new ConcurrentHashMap<>();

    private final Pool<Output> outputPool =
            new Pool<>(true, false, POOL_SIZE) {
                @Override
                protected Output create() {
                    return new Output(INITIAL_BUFFER_BYTES, MAX_BUFFER_BYTES);
                }
            };

    KryoCodec(
            TypeTable types,
            Supplier<ActorRefResolver> actorRefResolver,
            ClassLoader classLoader,
            IntSupplier clusterVersion) {
        this.types = types;
        this.clusterVersion = clusterVersion;
        factory = new KryoFactory(types, actorRefResolver, classLoader);
    }

    private Pool<VersionedKryo> poolFor(List<LegacyFormat<?>> legacyFormats) {
        return kryoPools.computeIfAbsent(
                legacyFormats,
                _ ->
                        new Pool<>(true, false, POOL_SIZE) {
                            @Override
                            protected VersionedKryo create() {
                                var kryo = factory.create();
                                legacyFormats.forEach(format -> format.installIn(kryo));
                                return kryo;
                            }
                        });
    }

    /**
     * Creates a codec with which tests can check persisted types. It does not support actor
     * references.
     *
     * @throws IllegalArgumentException if IDs, manifests or classes collide
     */
    public static KryoCodec of(Collection<? extends KryoTypes> types) {
        return new KryoCodec(
                TypeTable.of(types),
                () -> {
                    throw new IllegalStateException("Actor references require an actor system");
                },
                KryoCodec.class.getClassLoader(),
                () -> ClusterVersion.NEWEST);
    }

    /**
     * Returns the object's manifest: the name that identifies its type and format in serialized
     * form.
     */
    public String manifest(Object object) {
        return types.manifestToWrite(object)
                .orElseThrow(() ->
                        new IllegalArgumentException(
                                "%s is not registered. Add it as a persisted type or a message type to a KryoTypes class in belay.kryo.types"
                                        .formatted(object.getClass().getName())));
    }

    /** Returns all manifests that may occur in storage, including legacy manifests. */
    public List<String> persistedManifests() {
        return types.persistedManifests();
    }

    /**
     * Returns whether the manifest belongs to a legacy storage format, which is converted to the
     * current type on reading. Returns false for all message manifests.
     */
    public boolean isLegacyManifest(String manifest) {
        return types.findFormat(manifest)
                .filter(format -> format.entry().needsUpcast())
                .isPresent();
    }

    /**
     * Returns the lowest {@link ClusterVersion} at which all nodes can read the object. The object
     * must not be written at a lower version.
     */
    public int requiredVersion(Object object) {
        return types.requiredVersion(object);
    }

    /**
     * Serializes the object in the format of its {@link #manifest}.
     *
     * @throws IllegalArgumentException if the class of the object or of a nested value is not
     *     registered
     * @throws IllegalStateException if the object requires a newer cluster version, which means
     *     that some nodes might be unable to read it
     */
    public byte[] toBytes(Object object) {
        // A starting node reports the first version until it has read the cluster log.
        int currentVersion = Math.max(ClusterVersion.OLDEST, clusterVersion.getAsInt());
        if (currentVersion < ClusterVersion.NEWEST
                && types.requiredVersion(object) > currentVersion) {
            throw new IllegalStateException(
                    "%s requires cluster version %d, but the cluster is at version %d. Older nodes could not read it"
                            .formatted(
                                    manifest(object),
                                    types.requiredVersion(object),
                                    currentVersion));
        }
        return toBytes(object, manifest(object));
    }

    public byte[] toBytes(Object object, String manifest) {
        var format =
                types.findFormat(manifest)
                        .orElseThrow(
                                () -> new IllegalArgumentException("Unknown manifest " + manifest));
        var pool = poolFor(format.entry().legacyFormats());
        var kryo = pool.obtain();
        kryo.setLayoutVersion(format.layoutVersion());
        var out = outputPool.obtain();
        boolean succeeded = false;
        try {
            out.reset();
            kryo.writeObject(out, types.valueToWrite(object));
            succeeded = true;
            return out.toBytes();
        } catch (RuntimeException e) {
            throw new IllegalArgumentException(
                    "Cannot serialize %s: %s. Register its nested types in a KryoTypes class in belay.kryo.types"
                            .formatted(manifest, e.getMessage()),
                    e);
        } finally {
            // A failure leaves the Kryo instance in an undefined state, so reuse the instance only
            // after a success.
            if (succeeded) {
                pool.free(kryo);
                outputPool.free(out);
            }
        }
    }

    /**
     * Deserializes an object, converting legacy formats to the current type.
     *
     * @throws NotSerializableException if the manifest is unknown, or the bytes are not exactly one
     *     object of its type
     */
    public Object fromBytes(byte[] bytes, String manifest) throws NotSerializableException {
        var format =
                types.findFormat(manifest)
                        .orElseThrow(() ->
                                new NotSerializableException(
                                        "Unknown manifest '%s': either a newer version wrote it, or its type is missing from belay.kryo.types"
                                                .formatted(manifest)));
        var object = read(bytes, manifest, format);
        try {
            return format.entry().toCurrent().apply(object);
        } catch (RuntimeException e) {
            throw deserializationError(manifest, "upcaster failed: " + e.getMessage(), e);
        }
    }

    private Object read(byte[] bytes, String manifest, TypeTable.Format format)
            throws NotSerializableException {
        var entry = format.entry();
        var pool = poolFor(entry.legacyFormats());
        var kryo = pool.obtain();
        kryo.setLayoutVersion(format.layoutVersion());
        var in = new Input(bytes);
        Object object;
        try {
            object =
                    entry.needsUpcast() && entry.type().isRecord()
                            ? kryo.readObject(in, entry.type(), SortedRecordSerializer.INSTANCE)
                            : kryo.readObject(in, entry.type());
        } catch (RuntimeException e) {
            throw deserializationError(manifest, String.valueOf(e.getMessage()), e);
        }
        pool.free(kryo);
        if (object == null || in.position() != bytes.length) {
            throw deserializationError(
                    manifest, (bytes.length - in.position()) + " trailing bytes", null);
        }
        return object;
    }

    private static NotSerializableException deserializationError(
            String manifest, String reason, @org.jspecify.annotations.Nullable Throwable cause) {
        var failure =
                new NotSerializableException(
                        "Cannot deserialize '%s': %s".formatted(manifest, reason));
        if (cause != null) {
            failure.initCause(cause);
        }
        return failure;
    }
}
