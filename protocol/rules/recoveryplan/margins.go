package recoveryplan

// TermMargin is added to the latest known term. Clients and other groups may know later ones, which the
// lost nodes have reached. The schema registry recognises a recovery by it, so it must never shrink.
const TermMargin = 1 << 12

// ProducerMargin is the number of producer ids that a restore, or a recovery of the metadata, skips.
// Partitions may know ids that the metadata has lost, and would take a new producer's batches for duplicates.
const ProducerMargin = 1 << 24
