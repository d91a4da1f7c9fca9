package dev.belay.persistence.kryo;

import dev.belay.cluster.version.ClusterVersion;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.jspecify.annotations.Nullable;

/** Determines what a node must support to deserialize a given value. */
final class VersionRequirements {
    /**
     * The requirements of a value and everything nested in it.
     *
     * @param clusterVersion the lowest cluster version at which all nodes can read the value
     * @param layoutVersion the version up to which {@link SortedRecordSerializer} must write
     *     additions, because a reader could not derive them
     */
    record Result(int clusterVersion, int layoutVersion) {}

    private final RecordFormats formats;

    /**
     * The cluster version that introduced each class or enum constant. A missing entry means the
     * first version.
     */
    private final Map<Object, Integer> introducedIn = new HashMap<>();

    private final Map<Class<?>, Boolean> hasSeveralLayouts = new ConcurrentHashMap<>();

    VersionRequirements(RecordFormats formats) {
        this.formats = formats;
    }

    void setIntroducedIn(int version, Object typeOrConstant) {
        introducedIn.put(typeOrConstant, version);
    }

    Result inspect(Object value) {
        var inspection = new Inspection(false);
        inspection.visit(value);
        return new Result(inspection.clusterVersion, inspection.layoutVersion);
    }

    /**
     * Returns the same as {@link #inspect}, but skips the records that cannot affect the layout.
     */
    int layoutVersion(Object value) {
        var inspection = new Inspection(true);
        inspection.visit(value);
        return inspection.layoutVersion;
    }

    private boolean hasSeveralLayouts(Class<?> type) {
        var known = hasSeveralLayouts.get(type);
        return known != null
                ? known
                : hasSeveralLayouts.computeIfAbsent(
                        type, _ -> mayHoldAddition(type, new HashSet<>()));
    }

    private boolean mayHoldAddition(Type type, Set<Type> visited) {
        if (!visited.add(type)) {
            return false;
        }
        Stream<? extends Type> parts;
        switch (type) {
            case ParameterizedType generic when generic.getRawType() == ActorRef.class ->
                    parts = Stream.empty();
            case ParameterizedType generic when isContainer((Class<?>) generic.getRawType()) ->
                    parts = Stream.of(generic.getActualTypeArguments());
            case ParameterizedType generic -> parts = Stream.of(generic.getRawType());
            case Class<?> recordType when recordType.isRecord() -> {
                if (RecordLayout.of(recordType).hasAdditions()
                        && !formats.isExtensible(recordType)) {
                    return true;
                }
                parts =
                        Stream.of(recordType.getRecordComponents())
                                .map(RecordComponent::getGenericType);
            }
            case Class<?> sealed when sealed.isInterface() && sealed.isSealed() ->
                    parts = Stream.of(sealed.getPermittedSubclasses());
            case Class<?> scalar
                    when !scalar.isInterface()
                            && scalar != Object.class
                            && scalar != Record.class ->
                    parts = Stream.empty();
            // A type variable, a wildcard or an open interface can hold anything.
            default -> {
                return true;
            }
        }
        return parts.anyMatch(part -> mayHoldAddition(part, visited));
    }

    private static boolean isContainer(Class<?> type) {
        return type == Optional.class
                || type == Map.class
                || Collection.class.isAssignableFrom(type);
    }

    /** Runs for most messages, so it uses loops instead of streams. */
    private final class Inspection {
        private final boolean isOnlyForLayout;
        private int clusterVersion = ClusterVersion.FIRST;
        private int layoutVersion = ClusterVersion.FIRST;

        Inspection(boolean isOnlyForLayout) {
            this.isOnlyForLayout = isOnlyForLayout;
        }

        void visit(@Nullable Object value) {
            if (value instanceof Record record) {
                if (!isOnlyForLayout || hasSeveralLayouts(record.getClass())) {
                    visitRecord(record);
                }
            } else if (value instanceof Enum<?> constant) {
                require(constant.getDeclaringClass());
                require(constant);
            } else if (value instanceof Optional<?> optional) {
                visit(optional.orElse(null));
            } else if (value instanceof Collection<?> items) {
                for (var item : items) {
                    visit(item);
                }
            } else if (value instanceof Map<?, ?> map) {
                visit(map.keySet());
                visit(map.values());
            }
        }

        private void visitRecord(Record record) {
            require(record.getClass());
            var format = formats.formatOf(record.getClass());
            var values = format.layout().values(record);
            // An omitted component may have a type that older nodes lack.
            int count = format.significantCount(record, values);
            int version = format.layout().versionWithCount(count);
            clusterVersion = Math.max(clusterVersion, version);
            if (!format.isExtensible()) {
                layoutVersion = Math.max(layoutVersion, version);
            }
            for (int i = 0; i < count; i++) {
                visit(values[i]);
            }
        }

        private void require(Object typeOrConstant) {
            clusterVersion =
                    Math.max(
                            clusterVersion,
                            introducedIn.getOrDefault(typeOrConstant, ClusterVersion.FIRST));
        }
    }
}
