/** Data formats that etcdctl and the dashboard share. This code also runs in browsers. */
export {};
