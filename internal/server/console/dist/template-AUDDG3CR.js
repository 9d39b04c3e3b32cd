import{a as o}from"./chunk-3FWXOX74.js";export{o as PAGE_TEMPLATE};
