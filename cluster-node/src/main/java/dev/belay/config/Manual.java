package dev.belay.config;

/** Belay's own documents on this machine, for whoever reads a hint here. */
public final class Manual {
    private Manual() {}

    /** The launcher says where they are; a checkout has them in its folder. */
    public static String pagePath(String name) {
        return System.getProperty("belay.docs", "docs") + "/" + name;
    }
}
