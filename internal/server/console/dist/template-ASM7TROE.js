import{a,b,c}from"./chunk-AJQRRKII.js";import"./chunk-LWACJ35H.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
