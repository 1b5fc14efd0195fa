/** The server has the behaviour of this etcd release, and reports this version to clients and other members. */
export const etcdVersion = '3.7.4';
